# Lint and breaking-change rules for everything under proto/. Generated Go is committed next to its source;
# gen.sh generates it.
version: v2
modules:
  - path: .
lint:
  use: [STANDARD]
  except:
    # Package names begin with the product's name, so that service names are unique on a network. The
    # folders do not repeat that name.
    - PACKAGE_DIRECTORY_MATCH
  ignore_only:
    # Only nodes use these calls. Two services share one request, and responses are named Reply.
    SERVICE_SUFFIX: [peer]
    RPC_REQUEST_RESPONSE_UNIQUE: [peer]
    RPC_REQUEST_STANDARD_NAME: [peer]
    RPC_RESPONSE_STANDARD_NAME: [peer]
breaking:
  use: [FILE]
