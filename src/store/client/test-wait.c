/* What a waiting caller gets outlives the reply that the client lent. */
#include "store/client/wait.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

#include "store/client/reply.h"

/* Answers a request in the loop's next turn. */
typedef struct Stub {
        StoreClient client;
        uv_timer_t timer;
        unsigned status;
        const char *body; /* NULL: it cannot send */
        StoreReplied replied;
        void *userdata;
} Stub;

static void on_timer(uv_timer_t *timer) {
        const Stub *stub = container_of(timer, Stub, timer);
        _cleanup_store_reply_ StoreReply reply = {0};

        assert_int_equal(reply_parse(slice_from(stub->body), stub->status, 9, &reply), 0);
        stub->replied(stub->userdata, &reply);
}

static int stub_send(StoreClient *client, const StoreRequest *request, StoreReplied replied, void *userdata,
                     StoreCall **ret_call) {
        Stub *stub = container_of(client, Stub, client);

        (void)request;
        (void)ret_call;
        stub->replied = replied;
        stub->userdata = userdata;
        return stub->body ? uv_timer_start(&stub->timer, on_timer, 0, 0) : -ENOMEM;
}

static int wait_for(unsigned status, const char *body, StoreReply *ret) {
        static const StoreClientOps ops = {.send = stub_send};
        Stub stub = {.client = {&ops}, .status = status, .body = body};
        uv_loop_t loop;
        int r;

        assert_int_equal(uv_loop_init(&loop), 0);
        assert_int_equal(uv_timer_init(&loop, &stub.timer), 0);
        r = storeclient_wait(&loop, &stub.client, &(StoreRequest){.key = "/a"}, ret);
        uv_close((uv_handle_t *)&stub.timer, NULL);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        assert_int_equal(uv_loop_close(&loop), 0);
        return r;
}

static void test_nodes_are_copied_with_all_below(void **state) {
        _cleanup_store_reply_ StoreReply reply = {0};

        (void)state;
        assert_int_equal(
                wait_for(200,
                         "{\"action\":\"set\",\"prevNode\":{\"key\":\"/a\",\"value\":\"old\"},\"node\":{\"key\":\"/a\","
                         "\"dir\":true,\"nodes\":[{\"key\":\"/a/b\",\"dir\":true,\"nodes\":[{\"key\":\"/a/b/c\","
                         "\"value\":\"v\",\"createdIndex\":3,\"modifiedIndex\":4}]}]}}",
                         &reply),
                0);
        assert_string_equal(reply.action, "set");
        assert_string_equal(reply.prev_node->value, "old");
        assert_true(reply.index == 9 && reply.node->dir && !reply.node->value && reply.node->node_count == 1);
        assert_string_equal(reply.node->nodes[0].nodes[0].value, "v");
        assert_true(reply.node->nodes[0].nodes[0].created == 3 && reply.node->nodes[0].nodes[0].modified == 4);
}

static void test_a_refusal_keeps_its_code_and_words(void **state) {
        _cleanup_store_reply_ StoreReply reply = {0};

        (void)state;
        assert_int_equal(wait_for(404, "{\"errorCode\":100,\"message\":\"Key not found\",\"cause\":\"/a\"}", &reply),
                         -EREMOTEIO);
        assert_true(reply.code == STORE_KEY_NOT_FOUND && reply.status == 404 && !reply.node);
        assert_string_equal(reply.message, "Key not found");
}

static void test_a_request_that_is_not_sent_says_why(void **state) {
        _cleanup_store_reply_ StoreReply reply = {0};

        (void)state;
        assert_int_equal(wait_for(0, NULL, &reply), -ENOMEM);
        assert_non_null(strstr(reply.error.text, "cannot ask the store for /a"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_nodes_are_copied_with_all_below),
                cmocka_unit_test(test_a_refusal_keeps_its_code_and_words),
                cmocka_unit_test(test_a_request_that_is_not_sent_says_why),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
