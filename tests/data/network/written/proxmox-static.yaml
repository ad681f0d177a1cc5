version: 1
config:
    - type: physical
      name: eth0
      mac_address: '52:54:00:12:34:03'
      subnets:
      - type: static
        address: '198.51.100.20'
        netmask: '255.255.255.255'
        gateway: '203.0.113.254'
      - type: static6
        address: '2001:db8:7::20/64'
        gateway: '2001:db8:7::1'
    - type: physical
      name: eth1
      mac_address: 'fa:16:3e:00:00:06'
      subnets:
      - type: dhcp4
      - type: ipv6_slaac
    - type: nameserver
      address:
      - '192.0.2.53'
      search:
      - 'lab.example'
