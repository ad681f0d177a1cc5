#cloud-config

# Three machines, 10.66.0.11 to 10.66.0.13, that make a cluster. All get this text; $private_ipv4 is each one's own address.

write_files:
  - path: /etc/faering-release
    permissions: "0644"
    content: |
      NAME=Faering
      ADDRESS=$private_ipv4
      STORE=http://$private_ipv4:2379
  - path: /etc/motd
    permissions: "0644"
    content: |
      This is $private_ipv4, a machine of a Faering cluster.
        fleetctl list-machines      the machines
        fleetctl list-units         what runs where
        etcdctl ls --recursive      what the store holds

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
    metadata: ip=$private_ipv4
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
      drop-ins:
        - name: 10-logs.conf
          content: |
            [Service]
            Environment=FLEET_SERVE_LOGS=http://$private_ipv4:49154
        - name: 10-failover.conf
          content: |
            [Service]
            Environment=FLEET_FAILOVER=quick
