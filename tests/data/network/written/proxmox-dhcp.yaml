version: 1
config:
    - type: physical
      name: eth0
      mac_address: '52:54:00:12:34:03'
      subnets:
      - type: dhcp4
      - type: static6
        address: '2001:db8:7::20/64'
        gateway: 'fe80::1'
    - type: nameserver
      address:
      - '192.0.2.53'
