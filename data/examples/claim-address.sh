#!/bin/sh
# A pattern for "faering entrance address add ADDRESS --claim SCRIPT". Replace the request by the one that your provider
# documents for moving a floating address. Many providers want the server's ID, which their metadata service tells.
#
# The script runs as root on the machine that has taken the address, for at most 30 seconds. It must end with 0 if the
# provider now sends the address to this machine, also if that was so before.
set -eu

address=$1
server=$(uname -n)

# The token goes through standard input, since every user of the machine can read a command line.
curl --fail --silent --show-error --max-time 20 --header @- --data "{\"server\": \"$server\"}" \
    "https://api.provider.example/addresses/$address/assign" <<'END'
Authorization: Bearer YOUR-TOKEN
Content-Type: application/json
END
