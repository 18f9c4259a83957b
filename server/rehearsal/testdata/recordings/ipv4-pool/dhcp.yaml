lease: {default: 1h}
next-server: node
boot-scripts:
  boot.ipxe: |
    #!ipxe
    iseq ${platform} pcbios && chain http://{{node}}/grub.0 ||
    echo LOADER FINISHED
    sleep 600
options:
  routers: [10.67.0.1]
  domain-name-servers: [10.67.0.53]
  domain-name: example.org
  boot-file-name:
    - {value: boot.ipxe, classes: [ipxe]}
    - {template: "http://{{node}}/grub.efi", classes: [http-client]}
    - {value: snponly.efi, classes: [pxe-uefi-x64]}
subnets:
  - prefix: 10.67.0.0/16
    pools: [{range: 10.67.1.0-10.67.1.99}]
