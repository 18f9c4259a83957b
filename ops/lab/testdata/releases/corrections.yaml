# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty: []

- why: Parentheses mean nothing to iPXE, so the machine "db1 (rack 12)" gets its script.
  questions: [http 10.67.2.10 boot.ipxe]
  right:
    /status: 200
    /type: application/octet-stream
    /out/1: "#!ipxe"
    /out/2: echo Starting db1 (rack 12)
    /out/3: chain http://images.example.org/debian.ipxe?host=db1
- why: The machine gets its script over TFTP too.
  questions: [tftp 10.67.2.10 boot.ipxe]
  right:
    /served: true
    /out/1: "#!ipxe"
    /out/2: echo Starting db1 (rack 12)
    /out/3: chain http://images.example.org/debian.ipxe?host=db1
- why: iPXE accepts names with parentheses or quotes, so the doctor does not report the site's four such names.
  questions: [dhcpctl doctor -o json]
  right:
    /out/findings/reservations: (absent)
    /out/findings/reservations#2: (absent)
    /out/findings/reservations#3: (absent)
    /out/findings/reservations#4: (absent)
- why: The node does not report these names either.
  questions: ["POST /v1/examine {}"]
  right:
    /out/refused_values/0: (absent)
    /out/refused_values/1: (absent)
    /out/refused_values/2: (absent)
    /out/refused_values/3: (absent)
- why: If a script refuses a value, the operator gets a warning and an alarm, because the machine cannot boot.
  questions:
    - sh dhcpctl reservation update 10.67.2.11 --name 'web1 && shell' --label image=debian 2>&1 | grep 'warning.*boot.ipxe' | wc -l
    - sh dhcpctl alarm list -o json | grep -o script_refused | wc -l
  right: {/out: 1}

- why: A source keeps the reading of its headings that its reservations show.
  questions: ["dhcpctl import csv bmcs.csv --source bmcs --apply --yes >&2"]
  right: {/exit: 0}
- why: The new row of that source becomes a reservation.
  questions:
    - sh dhcpctl reservation list --search bmc3 -o csv | grep 10.67.5.3 | grep 02:67:00:00:00:53 | wc -l
  right: {/out: 1}

- why: The column HOSTNAME has the host name of the lease, and not a display name.
  questions: [dhcpctl lease list -o table, dhcpctl lease list -o wide]
  right:
    /out/10.67.2.10/HOSTNAME: db1
    /out/10.67.1.11/HOSTNAME: Zo-s-iPhone
    /out/10.67.1.13/HOSTNAME: DESKTOP-7.corp.example.org
    /out/2001:db8:67::61/HOSTNAME: "-"
- why: In a choice of devices, the column HOSTNAME has the host name too.
  questions: [dhcpctl device app]
  right: {"/out/02:67:00:00:00:33/HOSTNAME": app3}

- why: A sender through which no client has got a lease may be a scanner, so the forecast of losses omits its subnet.
  questions:
    - sh dhcpctl status -o json | tr -d '\n' | grep -o '"losses"[^]]*' | grep 10.70.6.0 | wc -l
  right: {/out: 0}

- why: A refused BOOTP client has no address.
  questions: [dhcpctl device list -o table, dhcpctl device list -o wide]
  right: {"/out/-#20/STATE": "without address: a BOOTP client asks for an unknown boot file, and strict-files is on"}
- why: The API lists that client in the same way.
  questions: ["GET /v1/devices:list"]
  right:
    /out/devices/42/state: '"DEVICE_STATE_WITHOUT_ADDRESS"'
    /out/totals/inactive: '"6"'
    /out/totals/without_address: '"7"'
- why: The status counts the devices of that list, whatever has refused them.
  questions: [dhcpctl status -o json, dhcpctl cluster status -o json]
  right: {/out/devices/waiting: 7}

- why: The preview names the reservations outside the file that lose their subnets, instead of counting them.
  questions: ['POST /v1/config:diff {"source": "subnets: [{prefix: 10.67.0.0/16}]", "changes_only": true}']
  right:
    /out/warnings/0: >-
      "after this change, each of these reservations outside the file has no subnet, and so no effect: 10.70.1.100 "O'Brien's  TV",
      10.70.3.56; after dhcpctl cluster upgrade finalize, they follow a changed mask; otherwise configure a subnet for them, or remove
      them with dhcpctl reservation delete ADDRESS"
    /out/warnings/1: >-
      "subnet 10.70.1.0/24: is removed together with its reservations (3), so their clients lose their reserved addresses: to keep the
      reservations, move them to another subnet"
    /out/warnings/2: >-
      "subnet 2001:db8:67::/64: is removed together with its reservations (2), so their clients lose their reserved addresses: to keep
      the reservations, move them to another subnet"
    /out/warnings/3: (absent)

- why: A value that the operator has changed needs no remedy.
  questions: [dhcpctl config diff dhcp.yaml -o json]
  right: {/out/rehearsal/groups/0/remedy: '""'}
