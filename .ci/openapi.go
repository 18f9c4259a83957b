//go:build ignore

// This program reads one subnet through the client that the script openapi has generated. The generated method
// has a parameter for the token only if the OpenAPI file requires the token.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	httptransport "github.com/go-openapi/runtime/client"

	"port67/ci/openapi/client"
	subnets "port67/ci/openapi/client/subnet_service"
)

func main() {
	address := flag.String("address", "", "admin.listen of a node")
	ca := flag.String("ca", "", "file with the certificate of the cluster's authority")
	token := flag.String("token", "", "API token")
	prefix := flag.String("prefix", "", "prefix of a subnet")
	flag.Parse()

	https, err := httptransport.TLSClient(httptransport.TLSClientOptions{CA: *ca})
	if err != nil {
		log.Fatal(err)
	}
	transport := httptransport.NewWithClient(*address, client.DefaultBasePath, client.DefaultSchemes, https)
	request := subnets.NewSubnetServiceGetSubnetParams().WithPrefix(*prefix)
	response, err := client.New(transport, nil).SubnetService.SubnetServiceGetSubnetContext(
		context.Background(), request, httptransport.BearerToken(*token))
	if err != nil {
		log.Fatal(err)
	}
	if got := response.Payload.Subnet.Prefix; got != *prefix {
		log.Fatalf("got the subnet %s, want %s", got, *prefix)
	}
	fmt.Println("the generated client has read the subnet", *prefix)
}
