#cloud-config

# The demo's three machines, 10.66.0.11 to 10.66.0.13, which make a cluster. All get this text; $private_ipv4 is each one's own address.

coreos:
  etcd2:
    name: $private_ipv4
    initial-cluster: 10.66.0.11=http://10.66.0.11:2380,10.66.0.12=http://10.66.0.12:2380,10.66.0.13=http://10.66.0.13:2380
    initial-cluster-state: new
    initial-advertise-peer-urls: http://$private_ipv4:2380
    listen-peer-urls: http://$private_ipv4:2380
    listen-client-urls: http://0.0.0.0:2379,http://0.0.0.0:4001
    advertise-client-urls: http://$private_ipv4:2379
  fleet:
    public-ip: $private_ipv4
    agent_ttl: 6s
  units:
    - name: etcd2.service
      command: start
    - name: docker.service
      command: start
      drop-ins:
        - name: 10-images.conf
          content: |
            [Service]
            Environment=FAERING_CONTAINERS_SERVE_IMAGES=http://$private_ipv4:2374
    - name: fleet.service
      command: start
