# General information about the API for openapi.json. It is attached to the first file.
openapiOptions:
  file:
    - file: admin/v1/access.proto
      option:
        info: {title: Port67 admin API, version: v1}
        securityDefinitions:
          security:
            token: {type: TYPE_API_KEY, in: IN_HEADER, name: Authorization, description: "The word Bearer, followed by a token"}
