/* Finds a socket by sock_diag(7), and has the kernel destroy it. */
#include "os/tcp-abort.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>

#include "base/cleanup.h"

typedef struct Request {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
} Request;

/* The attributes that follow are cut off. */
typedef struct Answer {
        struct nlmsghdr header;
        union {
                struct nlmsgerr failure;
                struct inet_diag_msg found;
        };
} Answer;

/* The kernel has answered when send() returns. */
static int ask(int fd, const Request *request, Answer *ret) {
        if (send(fd, request, sizeof(*request), 0) < 0 || recv(fd, ret, sizeof(*ret), MSG_DONTWAIT) < 0)
                return -errno;
        return ret->header.nlmsg_type == NLMSG_ERROR ? ret->failure.error : 0;
}

int tcp_abort(const TcpEnds *ends) {
        _cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
        Request request = {.header = {.nlmsg_len = sizeof(request),
                                      .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                                      .nlmsg_flags = NLM_F_REQUEST},
                           .body = {.sdiag_family = AF_INET,
                                    .sdiag_protocol = IPPROTO_TCP,
                                    .id = {.idiag_src = {htonl(ends->local)},
                                           .idiag_dst = {htonl(ends->remote)},
                                           .idiag_sport = htons(ends->local_port),
                                           .idiag_dport = htons(ends->remote_port),
                                           .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
        Answer answer = {0};
        int r;

        if (fd < 0)
                return -errno;
        /* Without such a connection, the kernel takes a socket that listens on the local port. So look first. */
        r = ask(fd, &request, &answer);
        if (r < 0 || answer.found.idiag_state == TCP_LISTEN)
                return r == -ENOENT ? 0 : r;

        memcpy(request.body.id.idiag_cookie, answer.found.id.idiag_cookie, sizeof(request.body.id.idiag_cookie));
        request.header.nlmsg_type = SOCK_DESTROY;
        request.header.nlmsg_flags |= NLM_F_ACK;
        r = ask(fd, &request, &answer);
        return r == -ENOENT ? 0 : r;
}
