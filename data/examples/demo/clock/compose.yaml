# An application without data, which can therefore run on any machine.
services:
  tick:
    image: debian-httpd
    command: sh -c 'while date; do sleep 10; done'
    init: true
    restart: always
