version: "2"
run:
  build-tags: [lab, record, conformance, faults, grpcnotrace]
  relative-path-mode: wd
linters:
  default: none
  enable: [errcheck, errorlint, exhaustive, gochecknoinits, govet, ineffassign, nolintlint, staticcheck, unused]
  settings:
    errorlint:
      errorf: false # Whether callers may test the cause is a deliberate choice between %w and %v.
    exhaustive:
      explicit-exhaustive: true # Switches that must be complete are marked with //exhaustive:enforce.
    govet:
      enable-all: true
      disable: [fieldalignment, shadow]
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      checks: [all, -ST1000, -QF*]
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      - path: _test\.go
        linters: [errcheck]
      - text: 'SA1019: filippo.io/age\.(GenerateX25519Identity|ParseRecipients)' # Existing backups have X25519 keys.
        linters: [staticcheck]
