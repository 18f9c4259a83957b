lease: {default: 1h}
boot-scripts:
  boot.ipxe: |
    #!ipxe
    iseq ${platform} pcbios && chain http://{{node}}/grub.0 ||
    echo LOADER FINISHED
    sleep 600
options6:
  dns-servers: ["2001:db8:67::53"]
  bootfile-url:
    - {template: "http://{{node}}/boot.ipxe", classes: [ipxe]}
    - {template: "http://{{node}}/grub.efi", classes: [http-client]}
    - {template: "tftp://{{node}}/snponly.efi", classes: [pxe-uefi-x64]}
subnets:
  - prefix: "2001:db8:67::/64"
    pools: [{range: "2001:db8:67::1:0-2001:db8:67::1:ff"}]
