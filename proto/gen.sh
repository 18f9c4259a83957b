#!/bin/sh
# Generates the Go files next to every .proto under this folder, and the REST gateway for folders that have
# rest/routes.yaml. Needs Go, and protoc with its standard .proto files (Debian: protobuf-compiler
# libprotobuf-dev). The plugin versions are pinned in .ci/tools.mod.
# Usage: proto/gen.sh [FOLDER...], e.g. proto/gen.sh admin/v1
set -eu
cd "$(dirname "$0")"
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
go build -modfile=../.ci/tools.mod -o "$bin" \
	google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc \
	github.com/grpc-ecosystem/grpc-gateway/v2/protoc-gen-grpc-gateway \
	github.com/grpc-ecosystem/grpc-gateway/v2/protoc-gen-openapiv2
PATH="$bin:$PATH"
[ $# -gt 0 ] || set -- $(find . -name '*.proto' -exec dirname {} + | sort -u)
for dir in "$@"; do
	protoc -I . --go_out=. --go_opt=paths=source_relative \
		--go-grpc_out=. --go-grpc_opt=paths=source_relative "$dir"/*.proto
	[ -e "$dir/rest/routes.yaml" ] || continue
	# The gateway is a separate package (standalone), so that gRPC clients do not link it.
	protoc -I . --grpc-gateway_out="$bin" --grpc-gateway_opt=paths=source_relative,standalone=true,omit_package_doc=true \
		--grpc-gateway_opt="grpc_api_configuration=$dir/rest/routes.yaml" "$dir"/*.proto
	# In OpenAPI a parameter is one segment of the path, in which clients write a slash as %2F. So it gets neither
	# the patterns of segments, nor the additional bindings, whose paths would equal the first path of their call.
	sed -e '/additional_bindings:/d' -e 's|=[*/]*}|}|g' "$dir/rest/routes.yaml" >"$bin/routes.yaml"
	protoc -I . --openapiv2_out="$bin" --openapiv2_opt=allow_merge=true,merge_file_name=openapi \
		--openapiv2_opt="grpc_api_configuration=$bin/routes.yaml,openapi_configuration=$dir/rest/openapi.yaml" \
		--openapiv2_opt=openapi_naming_strategy=simple,json_names_for_fields=false "$dir"/*.proto
	for file in "$bin/$dir"/*.pb.gw.go; do
		sed 's/^package .*/package rest/' "$file" >"$dir/rest/$(basename "$file")"
	done
	mv "$bin/openapi.swagger.json" "$dir/rest/openapi.json"
done
