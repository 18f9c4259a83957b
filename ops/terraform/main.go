// Program terraform-provider-port67 lets Terraform and OpenTofu manage the reservations of a cluster, and
// parts of its configuration. It is a separate module, so that the product does not depend on its libraries.
//
//	main.go         the entry point
//	provider.go     the provider's settings, and the connection to a cluster
//	cluster.go      calls to the admin API; reservations are read all at once
//	reservation.go  the resource port67_reservation
//	model.go        its attributes, and their conversion to and from the API
//	spelling.go     validation and normalization of values
//	part.go         the resource port67_part
//	partchange.go   its calls to the admin API, and the changes that need force
//	lookup.go       data sources
//
// After "terraform import", the cluster records Terraform as the owner of a reservation only when Terraform
// changes one of its attributes. A reservation that belongs to a source continues to belong to that source.
//
// With 1,000 reservations, a plan takes about 12 seconds of processor time, and the first apply about 30
// seconds. Nearly all of this time is spent in Terraform itself, so many more reservations should be split
// across several Terraform configurations.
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
