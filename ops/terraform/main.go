// Program terraform-provider-port67 lets Terraform and OpenTofu manage reservations in a cluster. It is a
// separate module, so that the product does not depend on its libraries.
//
//	main.go         the entry point
//	provider.go     the provider's settings, and the connection to a cluster
//	cluster.go      calls to the admin API; reservations are read all at once
//	reservation.go  the resource port67_reservation
//	model.go        its attributes, and their conversion to and from the API
//	spelling.go     validation and normalization of values
//	lookup.go       data sources
//
// This package is a shell.
package main

import (
	"context"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
)

func main() {
	// The provider is not in any registry, so it has a local address (operations/programs.md).
	err := providerserver.Serve(context.Background(), newProvider, providerserver.ServeOpts{
		Address: "terraform.local/port67/port67",
	})
	if err != nil {
		log.Fatal(err)
	}
}
