network:
  version: 2
  ethernets:
    ens3: {}
    ens4: &plain {dhcp4: no, link-local: []}
    ens5: {<<: *plain, mtu: 1400}
  bridges:
    br-a: {interfaces: [ens3], dhcp4: true}
    br_a: {interfaces: [ens4], addresses: [10.7.0.20/24]}
