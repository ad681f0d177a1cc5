#cloud-config

# Machines that boot with this text, in any order, create a cluster together as soon as most of them are up. Create a token of your own, on any
# computer: faering cluster token --new. It is revoked when all have joined, or after a day; later boots change nothing.

faering:
  machines: [10.66.0.11, 10.66.0.12, 10.66.0.13]
  token: FJ1-4b79cd9e5fcefb11fd5845f7c108ac47-9b0205000000000000000000000000008dfe
