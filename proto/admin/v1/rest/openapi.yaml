# General information about the API for openapi.json. It is attached to the first file.
openapiOptions:
  file:
    - file: admin/v1/access.proto
      option:
        info: {title: Port67 admin API, version: v1}
        schemes: [HTTPS]
        securityDefinitions:
          security:
            token: {type: TYPE_API_KEY, in: IN_HEADER, name: Authorization, description: "The word Bearer, followed by a token"}
        security: [{securityRequirement: {token: {}}}]
  method:
    - method: port67.admin.v1.AccessService.Login
      option: {security: [{}]} # no token
  field:
    # UpdateAccount and DeleteAccount share a path, so its parameter must have one name.
    - field: port67.admin.v1.Account.name
      option: {fieldConfiguration: {pathParamName: name}}
