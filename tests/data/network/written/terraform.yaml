"ethernets":
  "primary":
    "addresses":
    - "10.7.0.20/24"
    "dhcp4": false
    "match":
      "name": "ens3"
    "mtu": "1450"
    "nameservers":
      "addresses":
      - "192.0.2.53"
      "search": []
    "routes":
    - "to": "default"
      "via": "10.7.0.1"
  "rest":
    "dhcp4": true
    "dhcp4-overrides":
      "route-metric": 300
    "match":
      "name": "en?[36]"
    "optional": true
"version": 2
