#pragma once
/* Tells the neighbours on a link that an address is at this machine. */

/*
 * Sends one gratuitous ARP request, or one unsolicited neighbor advertisement, and does not wait. It needs CAP_NET_RAW.
 * -EINVAL: the address is not numeric. -EOPNOTSUPP: the link has no hardware addresses like Ethernet's.
 */
int announce_address(const char *link, const char *address);
