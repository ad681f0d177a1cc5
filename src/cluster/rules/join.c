/* Writes and reads the two messages. Fields that version 0.2.0 does not know are optional. */
#include "cluster/rules/join.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/version.h"

const uint16_t join_ports[5] = {FLEET_PORT, PEER_PORT, CLIENT_PORT, JOIN_PORT, IMAGES_PORT};

/* A string with something in it, and without line ends where it becomes part of a file with settings. */
static char *take_text(const json_t *object, const char *key, bool one_line) {
        const char *text = json_string_value(json_object_get(object, key));

        return text && *text && !(one_line && strpbrk(text, "\r\n\"\\")) ? strdup(text) : NULL;
}

static json_t *read_object(Slice text, size_t max) {
        json_t *object = text.length <= max ? json_loadb(text.data ?: "", text.length, 0, NULL) : NULL;

        if (json_is_object(object))
                return object;
        json_decref(object);
        return NULL;
}

/* ---- the request ---- */

void join_request_deinit(JoinRequest *request) {
        explicit_bzero(request->secret, sizeof(request->secret));
        free(request->request);
        *request = (JoinRequest){0};
}

int join_request_format(const JoinRequest *request, Buffer *to) {
        JsonWriter json = json_writer(to);
        _cleanup_buffer_ Buffer secret = BUFFER_INIT;

        if (encode_hex(&secret, request->secret, sizeof(request->secret)) < 0)
                return -ENOMEM;
        json_begin_object(&json);
        json_field_slice(&json, "secret", buffer_slice(&secret));
        json_field_string(&json, "name", request->name);
        json_field_string(&json, "address", request->address);
        json_field_string(&json, "machine", request->machine);
        json_field_string(&json, "host", request->host);
        json_field_bool(&json, "listens", request->listens);
        json_field_bool(&json, "keeper", request->has_keeper);
        if (request->only_votes)
                json_field_bool(&json, "voteOnly", true);
        json_field_string(&json, "request", request->request);
        json_end_object(&json);
        return buffer_failed(to);
}

static int read_secret(const json_t *object, uint8_t secret[static TOKEN_PART]) {
        const char *text = json_text(object, "secret");
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        int r = decode_hex(&bytes, slice_from(text));

        if (r < 0 || buffer_length(&bytes) != TOKEN_PART)
                return r == -ENOMEM ? r : -EINVAL;
        memcpy(secret, buffer_data(&bytes), TOKEN_PART);
        return 0;
}

static int read_request(const json_t *object, JoinRequest *request, Error *error) {
        const char *name = json_text(object, "name");
        const char *address = json_text(object, "address");
        int r = read_secret(object, request->secret);

        if (r < 0)
                return error_set(error, r, "the request has no secret");
        r = machine_name_check(name, error);
        if (r >= 0)
                r = machine_address_check(address, request->address, error);
        if (r < 0)
                return r;
        (void)snprintf(request->name, sizeof(request->name), "%s", name);
        if (!machine_id_is_valid(json_text(object, "machine"))) /* it becomes part of keys */
                return error_set(error, -EINVAL, "the request has no ID of its machine");
        TEXT_COPY(request->machine, json_text(object, "machine"));
        if (machine_host_is_valid(json_text(object, "host")))
                TEXT_COPY(request->host, json_text(object, "host"));
        request->listens = json_flag(object, "listens");
        request->has_keeper = json_flag(object, "keeper");
        request->only_votes = json_flag(object, "voteOnly");
        request->request = take_text(object, "request", false);
        return request->request ? 0 : error_set(error, -EINVAL, "the request has no key");
}

int join_request_parse(Slice text, JoinRequest *ret, Error *error) {
        _cleanup_join_request_ JoinRequest request = {0};
        json_t *object = read_object(text, JOIN_BODY_MAX);
        int r = object ? read_request(object, &request, error) : error_set(error, -EINVAL, "the request is not JSON");

        json_decref(object);
        if (r < 0)
                return r;
        *ret = request;
        request.request = NULL;
        return 0;
}

/* ---- the answer ---- */

void join_answer_deinit(JoinAnswer *answer) {
        if (answer->authority_key)
                explicit_bzero(answer->authority_key, strlen(answer->authority_key));
        free(answer->certificate);
        free(answer->authority_key);
        free(answer->members);
        free(answer->failover);
        free(answer->warning);
        roster_deinit(&answer->roster);
        *answer = (JoinAnswer){0};
}

int join_answer_format(const JoinAnswer *answer, Buffer *to) {
        json_auto_t *roster = roster_to_json(&answer->roster);
        _cleanup_free_ char *machines = roster ? json_dumps(roster, JSON_COMPACT) : NULL;
        JsonWriter json = json_writer(to);

        if (!machines)
                return -ENOMEM;
        json_begin_object(&json);
        json_key(&json, "roster");
        json_write_raw(&json, slice_from(machines));
        if (answer->warning)
                json_field_string(&json, "warning", answer->warning);
        if (answer->failover)
                json_field_string(&json, "failover", answer->failover);
        json_field_string(&json, "role", machine_role_name(answer->role));
        json_field_string(&json, "certificate", answer->certificate);
        json_field_string(&json, "members", answer->members);
        if (answer->role == MACHINE_VOTER) {
                json_field_string(&json, "authorityKey", answer->authority_key);
                json_field_hex(&json, "id", answer->id);
        }
        json_end_object(&json);
        return buffer_failed(to);
}

int join_answer_parse(Slice text, JoinAnswer *ret, Error *error) {
        _cleanup_join_answer_ JoinAnswer answer = {0};
        json_t *object = read_object(text, JOIN_ANSWER_MAX);
        const char *id = json_text(object, "id");
        int r = machine_role_parse(json_text(object, "role"), &answer.role);
        char *end = NULL;

        answer.certificate = take_text(object, "certificate", false);
        answer.authority_key = take_text(object, "authorityKey", false);
        answer.members = take_text(object, "members", true);
        answer.failover = take_text(object, "failover", true);
        answer.warning = take_text(object, "warning", false);
        (void)roster_from_json(json_object_get(object, "roster"), &answer.roster, NULL); /* or the keeper gets it */
        answer.id = strtoull(id, &end, 16);
        if (*end)
                answer.id = 0;
        json_decref(object);
        if (r < 0 || !answer.certificate || !answer.members ||
            (answer.role == MACHINE_VOTER) != (answer.authority_key && answer.id != 0))
                return error_set(error, -EBADMSG,
                                 "the answer is incomplete: is it a machine with the same version of Faering, %s?",
                                 FAERING_VERSION);
        *ret = answer;
        answer = (JoinAnswer){0};
        return 0;
}
