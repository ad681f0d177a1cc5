/* The asking side of a hello, and the envelope. port.c has the side that answers. */
#include "cluster/rules/hello.h"

#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "cluster/rules/join.h"
#include "cluster/rules/port.h"

enum { NONCE_BYTES = 16, ADDRESSES_MAX = 512, PASSES = 2 };

static const char *const standing_names[] = {[STANDING_UNSURE] = "unsure",
                                             [STANDING_MEMBER] = "member",
                                             [STANDING_REMOVED] = "removed",
                                             [STANDING_SUPERSEDED] = "superseded",
                                             [STANDING_COPY] = "copy"};

const char *standing_name(Standing standing) {
        return standing_names[standing];
}

static Standing standing_parse(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(standing_names); i++)
                if (str_equals(name, standing_names[i]))
                        return (Standing)i;
        return STANDING_UNSURE;
}

/* ---- the envelope ---- */

char *hello_seal(const json_t *content, const char *certificate, const char *key) {
        _cleanup_free_ char *text = json_dumps(content, JSON_COMPACT);
        _cleanup_buffer_ Buffer signature = BUFFER_INIT;
        json_auto_t *envelope = NULL;

        if (!text || authority_sign_text(slice_from(key), slice_from(text), &signature, NULL) < 0)
                return NULL;
        envelope = json_pack("{ss ss ss}", "text", text, "certificate", certificate, "signature", text_of(&signature));
        return envelope ? json_dumps(envelope, JSON_COMPACT) : NULL;
}

void opened_deinit(Opened *opened) {
        json_decref(opened->envelope);
        json_decref(opened->content);
        *opened = (Opened){0};
}

int hello_open(Slice text, const char *kind, Opened *ret) {
        _cleanup_opened_ Opened opened = {0};
        Slice certificate, content;

        if (text.length > JOIN_ANSWER_MAX)
                return -EINVAL;
        opened.envelope = json_loadb(text.data ?: "", text.length, 0, NULL);
        opened.certificate = json_text(opened.envelope, "certificate");
        certificate = slice_from(opened.certificate);
        content = slice_from(json_text(opened.envelope, "text"));
        if (identity_read(certificate, &opened.identity, NULL) < 0 ||
            authority_key_digest(certificate, opened.key, NULL) < 0 ||
            !authority_verify_text(certificate, content, slice_from(json_text(opened.envelope, "signature"))))
                return -EINVAL;
        opened.content = json_loadb(content.data, content.length, 0, NULL);
        if (!str_equals(json_text(opened.content, "kind"), kind) ||
            machine_address_check(json_text(opened.content, "address"), opened.address, NULL) < 0)
                return -EINVAL;
        *ret = opened;
        opened = (Opened){0};
        return 0;
}

/* ---- asking ---- */

typedef struct Asking {
        System *system;
        const Self *self;
        char *question;
        Buffer nonce;
        StringList addresses;
        Replies replies;
} Asking;

void replies_deinit(Replies *replies) {
        for (size_t i = 0; i < replies->count; i++)
                opened_deinit(&replies->items[i].message);
        free(replies->items);
        *replies = (Replies){0};
}

static void asking_deinit(Asking *asking) {
        free(asking->question);
        buffer_deinit(&asking->nonce);
        string_list_deinit(&asking->addresses);
        replies_deinit(&asking->replies);
}

static int make_question(Asking *asking, bool trial) {
        const Self *self = asking->self;
        char name[HOST_TEXT_MAX], host[HOST_TEXT_MAX];
        json_auto_t *content = NULL;
        uint8_t nonce[NONCE_BYTES];

        TEXT_COPY(host, self->identity.host);
        if (!str_equals(self->own.address, self->identity.address))
                (void)system_host_name(asking->system, name, host);
        system_random(asking->system, nonce, sizeof(nonce));
        if (encode_hex(&asking->nonce, nonce, sizeof(nonce)) < 0)
                return -ENOMEM;
        content = json_pack("{ss ss ss ss ss si sb}", "kind", "hello", "nonce", text_of(&asking->nonce), "id",
                            self->own.id, "address", self->own.address, "host", host, "moves", (int)self->own.moves,
                            "trial", trial);
        asking->question = content ? hello_seal(content, self->certificate, self->key) : NULL;
        return asking->question ? 0 : -ENOMEM;
}

static void add_address(Asking *asking, const char *text) {
        char address[MACHINE_ADDRESS_MAX];

        if (asking->addresses.length < ADDRESSES_MAX && machine_address_check(text, address, NULL) >= 0 &&
            !string_list_contains(&asking->addresses, address))
                (void)string_list_add(&asking->addresses, address); /* the next round tries again */
}

/* What a member says about other members is only a place to ask at. */
static void add_hearsay(Asking *asking, const json_t *content) {
        json_t *item;
        size_t i;

        json_array_foreach (json_object_get(content, "callers"), i, item)
                add_address(asking, json_as_text(item));
        json_array_foreach (json_object_get(json_object_get(content, "roster"), "machines"), i, item)
                if (str_equals(json_text(item, "role"), machine_role_name(MACHINE_VOTER)))
                        add_address(asking, json_text(item, "address"));
}

/* A member whose key was never recorded is known by its certificate, which is good enough for an address: the store checks that
 * certificate again. */
static const Machine *find_sender(const Self *self, const Opened *message) {
        const Machine *machine = roster_find_key(&self->roster, message->key);

        if (!machine) {
                machine = roster_find(&self->roster, message->identity.name);
                if (!machine || *machine->key || message->identity.role != MACHINE_VOTER ||
                    !authority_trusts(slice_from(self->trusted), slice_from(message->certificate)))
                        return NULL;
        }
        return machine->role == MACHINE_VOTER ? machine : NULL;
}

static int add_reply(Asking *asking, const Machine *from, Opened *message) {
        Replies *replies = &asking->replies;
        const json_t *content = message->content;
        Reply *items;

        for (size_t i = 0; i < replies->count; i++)
                if (replies->items[i].from == from) /* one voice for each member, at however many addresses */
                        return 0;
        items = reallocarray(replies->items, replies->count + 1, sizeof(*items));
        if (!items)
                return -ENOMEM;
        replies->items = items;
        items[replies->count++] = (Reply){.message = *message,
                                          .from = from,
                                          .is_recorded = *from->key,
                                          .moves = json_count(content, "moves"),
                                          .generation = authority_generation_of(slice_from(message->certificate)),
                                          .trusts_older = json_flag(content, "trustsOlder"),
                                          .has_majority = json_flag(content, "majority"),
                                          .standing = standing_parse(json_text(content, "standing"))};
        *message = (Opened){0};
        return 0;
}

static int ask_at(Asking *asking, const char *address) {
        const PortCall call = {.host = address, .port = JOIN_PORT, .path = HELLO_PATH, .body = asking->question};
        _cleanup_opened_ Opened message = {0};
        _cleanup_free_ char *body = NULL;
        PortAnswer answer = {0};
        const Machine *from;

        if (system_call(asking->system, &call, &answer, NULL) < 0)
                return 0;
        body = answer.body;
        if (!body || hello_open(slice_from(body), "reply", &message) < 0 ||
            !str_equals(json_text(message.content, "nonce"), text_of(&asking->nonce)))
                return 0;
        if (str_equals(message.key, asking->self->own.key)) { /* its own port knows who has called there */
                add_hearsay(asking, message.content);
                return 0;
        }
        from = find_sender(asking->self, &message);
        if (!from)
                return 0;
        add_hearsay(asking, message.content);
        return add_reply(asking, from, &message);
}

/* Knocking first keeps machines that are off from costing a time limit each. */
static int ask_range(Asking *asking, size_t first, size_t end) {
        _cleanup_free_ Knock *knocks = calloc(end - first + 1, sizeof(*knocks));

        if (!knocks)
                return -ENOMEM;
        for (size_t i = first; i < end; i++)
                knocks[i - first] = (Knock){.address = asking->addresses.items[i], .port = JOIN_PORT};
        system_knock(asking->system, NULL, knocks, end - first);
        for (size_t i = 0; i < end - first; i++) {
                int r = knocks[i].is_open ? ask_at(asking, knocks[i].address) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

int hello_ask(System *system, const Self *self, bool trial, Replies *ret) {
        _cleanup_(asking_deinit) Asking asking = {.system = system, .self = self};
        size_t asked = 0;
        int r = make_question(&asking, trial);

        if (r < 0)
                return r;
        roster_foreach (machine, &self->roster)
                if (machine->role == MACHINE_VOTER)
                        add_address(&asking, machine->address);
        for (size_t i = 0; i < self->roster.hints.length; i++)
                add_address(&asking, self->roster.hints.items[i]);
        for (int pass = 0; pass < PASSES && asked < asking.addresses.length; pass++) {
                const size_t end = asking.addresses.length;

                r = ask_range(&asking, asked, end);
                if (r < 0)
                        return r;
                asked = end;
        }
        *ret = asking.replies;
        asking.replies = (Replies){0};
        return 0;
}

/* ---- whom to believe ---- */

static uint64_t progress(unsigned generation, bool trusts_older) {
        return 2 * (uint64_t)generation + !trusts_older;
}

bool reply_is_ahead(const Reply *reply, const Self *self) {
        return progress(reply->generation, reply->trusts_older) > progress(self->generation, self_trusts_older(self));
}

static bool knows_more(const Reply *reply, const Self *self) {
        return reply->is_recorded && reply->standing != STANDING_UNSURE &&
               (reply_is_ahead(reply, self) || (reply->has_majority && reply->generation == self->generation));
}

static bool vouches_for(const Reply *witness, const Reply *reply) {
        return json_has_text(json_object_get(witness->message.content, "keys"), reply->message.key);
}

/* A voter that was removed while this machine was off is still in its roster, and can say anything. The others disown it. */
static bool is_believed(const Replies *replies, const Reply *reply, const Self *self) {
        size_t witnesses = 0, backers = 0;

        for (size_t i = 0; i < replies->count; i++) {
                if (!knows_more(&replies->items[i], self))
                        continue;
                witnesses++;
                backers += &replies->items[i] == reply || vouches_for(&replies->items[i], reply);
        }
        return backers > witnesses / 2;
}

static uint64_t rank(const Reply *reply) {
        return 2 * progress(reply->generation, reply->trusts_older) + reply->has_majority;
}

const Reply *replies_find_best(const Replies *replies, const Self *self, bool *ret_disputed) {
        const Reply *best = NULL;
        bool has_news = false;

        for (size_t i = 0; i < replies->count; i++) {
                const Reply *reply = &replies->items[i];

                if (!knows_more(reply, self))
                        continue;
                has_news = true;
                if (is_believed(replies, reply, self) && (!best || rank(reply) > rank(best)))
                        best = reply;
        }
        *ret_disputed = has_news && !best;
        return best;
}

int reply_check_standing(const Reply *reply, const Self *self, Error *error) {
        const char *listed = json_text(reply->message.content, "listed");

        if (reply->standing == STANDING_REMOVED)
                return error_set(error, -EPERM,
                                 "%s says that %s was removed from cluster \"%s\". To use this machine again, run "
                                 "\"faering cluster leave --force\", which deletes no data, and let it join",
                                 reply->from->name, self->own.name, self->cluster);
        if (reply->standing == STANDING_SUPERSEDED || reply->standing == STANDING_COPY)
                return error_set(error, -EPERM,
                                 "%s says that %s %s at %.45s, with the same keys. This machine has a copy of its "
                                 "disk: " ADVICE_FOR_COPY,
                                 reply->from->name, self->own.name,
                                 reply->standing == STANDING_COPY ? "runs" : "is now", listed);
        return 0;
}
