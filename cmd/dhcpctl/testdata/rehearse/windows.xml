<?xml version="1.0" encoding="utf-8"?>
<DHCPServer xmlns="http://schemas.microsoft.com/windows/DHCPServer">
  <IPv4>
    <OptionValues>
      <OptionValue><OptionId>6</OptionId><Value>10.67.0.53</Value></OptionValue>
    </OptionValues>
    <Scopes>
      <Scope>
        <ScopeId>10.67.0.0</ScopeId><SubnetMask>255.255.0.0</SubnetMask>
        <StartRange>10.67.1.1</StartRange><EndRange>10.67.1.250</EndRange>
        <LeaseDuration>01:06:40</LeaseDuration><State>Active</State>
        <OptionValues>
          <OptionValue><OptionId>3</OptionId><Value>10.67.0.1</Value></OptionValue>
        </OptionValues>
        <Leases>
          <Lease>
            <IPAddress>10.67.1.250</IPAddress><ClientId>02-67-00-00-00-09</ClientId>
            <AddressState>Active</AddressState><LeaseExpiryTime>2099-01-01T00:00:00Z</LeaseExpiryTime>
          </Lease>
        </Leases>
      </Scope>
    </Scopes>
  </IPv4>
</DHCPServer>
