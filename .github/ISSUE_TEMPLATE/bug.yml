name: Bug report
description: Port67 does something wrong. For a vulnerability, follow SECURITY.md instead.
body:
  - type: markdown
    attributes:
      value: >-
        **Do not report a vulnerability here.** Follow [SECURITY.md](../blob/HEAD/SECURITY.md) instead.
        Everybody can read this report, so remove tokens, keys and personal data from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: Say what you did, what you expected, and what you got instead.
    validations:
      required: true
  - type: textarea
    id: version
    attributes:
      label: Output of port67d version
      render: text
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of dhcpctl doctor
      description: If the command fails, paste its error.
      render: text
    validations:
      required: true
