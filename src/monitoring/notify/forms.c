/* The form of a message for each service. Names and reasons come from users, and must stay text in each of them. */
#include "monitoring/notify/forms.h"

#include <assert.h>
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/message.h"

#define ZERO_WIDTH_SPACE "\u200b"

enum { DISCORD_SUPPRESS_EMBEDS = 1 << 2, GOTIFY_LOUD = 8, GOTIFY_NORMAL = 4 };

typedef struct Making {
        const json_t *message;
        const NotifyTarget *target;
        const char *title, *text;
        bool is_problem;
} Making;

typedef struct Form {
        const char *name;
        int format;
        NotifyRoom room;
        const char *opening, *closing; /* if they are set, the text has them around it, and begins with the title */
        int (*make)(const Making *making, NotifyRequest *request);
} Form;

void notify_request_deinit(NotifyRequest *request) {
        secret_freep(&request->url);
        string_list_deinit(&request->headers);
        free(request->body);
}

/* The value of a parameter in the URL's query; empty if there is none. */
static Slice find_parameter(const char *url, const char *name) {
        for (const char *at = strchr(url, '?'); at; at = strchr(at + 1, '&'))
                if (str_starts_with(at + 1, name) && at[1 + strlen(name)] == '=')
                        return (Slice){at + strlen(name) + 2, strcspn(at + strlen(name) + 2, "&")};
        return slice_from("");
}

/* ---- users' text ---- */

static void append_plain(const char *text, Buffer *to) {
        (void)buffer_append_string(to, text);
}

/* Slack reads mentions and links between < and >, and Telegram reads tags. Both want exactly these three characters escaped. */
static void append_with_entities(const char *text, Buffer *to) {
        for (; *text; text++)
                if (*text == '&')
                        (void)buffer_append_string(to, "&amp;");
                else if (*text == '<' || *text == '>')
                        (void)buffer_append_string(to, *text == '<' ? "&lt;" : "&gt;");
                else
                        (void)buffer_append_byte(to, *text);
}

/*
 * Nothing is markup or a mention in a block of code, and only a row of backticks ends it. Mattermost rewrites Slack's
 * <!channel> and <@user> even there.
 */
static void append_as_code(const char *text, Buffer *to) {
        for (; *text; text++) {
                (void)buffer_append_byte(to, *text);
                if (str_starts_with(text, "``") || str_starts_with(text, "<!") || str_starts_with(text, "<@"))
                        (void)buffer_append_string(to, ZERO_WIDTH_SPACE);
        }
}

/* ---- the requests ---- */

/* Takes `body`. */
static int set_json(NotifyRequest *request, json_t *body) {
        request->body = body ? json_dumps(body, JSON_COMPACT) : NULL;
        json_decref(body);
        return request->body ? string_list_add(&request->headers, "Content-Type: application/json") : -ENOMEM;
}

static int make_json(const Making *making, NotifyRequest *request) {
        json_auto_t *body = json_pack("{s:s, s:s}", "title", making->title, "text", making->text);

        if (json_object_update_new(body, json_deep_copy(making->message)) < 0)
                return -ENOMEM;
        return set_json(request, take_ptr(body));
}

/* ntfy decodes RFC 2047 in headers. A title that is always encoded arrives as it is, even if it looks encoded itself. */
static int make_ntfy(const Making *making, NotifyRequest *request) {
        _cleanup_buffer_ Buffer header = BUFFER_INIT;

        (void)buffer_append_string(&header, "X-Title: =?UTF-8?B?");
        (void)encode_base64(&header, BASE64_STANDARD, making->title, strlen(making->title));
        (void)buffer_append_string(&header, "?=");
        request->body = strdup(making->text);
        if (!request->body || string_list_take(&request->headers, buffer_steal_string(&header, NULL)) < 0 ||
            string_list_add(&request->headers, making->is_problem ? "X-Priority: 4" : "X-Priority: 3") < 0 ||
            string_list_add(&request->headers, making->is_problem ? "X-Tags: warning" : "X-Tags: white_check_mark") < 0)
                return -ENOMEM;
        return string_list_add(&request->headers, "Content-Type: text/plain; charset=utf-8");
}

static int make_slack(const Making *making, NotifyRequest *request) {
        return set_json(request, json_pack("{s:s, s:b, s:b, s:b}", "text", making->text, "mrkdwn", false,
                                           "unfurl_links", false, "unfurl_media", false));
}

/* Without "wait", Discord reports success also for a message that it does not save. */
static int make_discord(const Making *making, NotifyRequest *request) {
        const char *url = making->target->url;

        if (find_parameter(url, "wait").length == 0) {
                secret_freep(&request->url);
                request->url = str_printf("%s%cwait=true", url, strchr(url, '?') ? '&' : '?');
                if (!request->url)
                        return -ENOMEM;
        }
        return set_json(request, json_pack("{s:s, s:{s:[]}, s:i}", "content", making->text, "allowed_mentions", "parse",
                                           "flags", DISCORD_SUPPRESS_EMBEDS));
}

static int make_gotify(const Making *making, NotifyRequest *request) {
        return set_json(request, json_pack("{s:s, s:s, s:i, s:{s:{s:s}}}", "title", making->title, "message",
                                           making->text, "priority", making->is_problem ? GOTIFY_LOUD : GOTIFY_NORMAL,
                                           "extras", "client::display", "contentType", "text/plain"));
}

/* Telegram finds mentions and commands even in plain text, but not within <pre>. */
static int make_telegram(const Making *making, NotifyRequest *request) {
        const Slice chat = find_parameter(making->target->url, "chat_id");

        return set_json(request,
                        json_pack("{s:s%, s:s, s:s, s:{s:b}}", "chat_id", chat.data, chat.length, "text", making->text,
                                  "parse_mode", "HTML", "link_preview_options", "is_disabled", true));
}

static int make_mattermost(const Making *making, NotifyRequest *request) {
        return set_json(request, json_pack("{s:s}", "text", making->text));
}

static int make_email(const Making *making, NotifyRequest *request) {
        request->body = notify_mail_make(making->message, making->target, making->title, making->text);
        return request->body ? 0 : -ENOMEM;
}

/* Slack advises 4,000 characters at most. Mattermost splits longer posts, before version 5 at 4,000. Gotify has no limit. */
static const Form forms[] = {
        {"json", 1, {NOTIFY_TEXT_MAX, true, append_plain}, NULL, NULL, make_json},
        {"ntfy", 1, {NOTIFY_TEXT_MAX, true, append_plain}, NULL, NULL, make_ntfy},
        {"slack", 1, {4000, false, append_with_entities}, "", "", make_slack},
        {"discord", 2, {2000, false, append_as_code}, "```\n", "\n```", make_discord},
        {"gotify", 2, {NOTIFY_TEXT_MAX, true, append_plain}, NULL, NULL, make_gotify},
        {"telegram", 2, {4096, false, append_with_entities}, "<pre>", "</pre>", make_telegram},
        {"mattermost", 2, {4000, false, append_as_code}, "```\n", "\n```", make_mattermost},
        {"email", 2, {60000, true, append_plain}, NULL, NULL, make_email},
        {"heartbeat", 2, {0, false, NULL}, NULL, NULL, NULL},
};

static const Form *find_form(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++)
                if (str_equals(forms[i].name, name))
                        return &forms[i];
        return NULL;
}

int notify_request_make(const json_t *message, const NotifyTarget *target, NotifyRequest *request) {
        const Form *form = find_form(target->form);
        json_auto_t *title = notify_message_title(message);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        NotifyRoom room;

        assert(form);
        room = form->room;
        if (str_equals(form->name, "slack") &&
            str_ends_with(target->url, "/slack")) /* Discord's address for that form */
                room.limit = find_form("discord")->room.limit;
        request->url = strdup(target->url);
        if (!title || !request->url)
                return -ENOMEM;
        if (!form->make)
                return 0;
        if (form->opening) {
                (void)buffer_append_string(&text, form->opening);
                form->room.append(json_as_text(title), &text);
                (void)buffer_append_byte(&text, '\n');
        }
        if (notify_message_write(message, &room, &text) < 0 || buffer_append_string(&text, form->closing ?: "") < 0)
                return -ENOMEM;
        return form->make(&(Making){message, target, json_as_text(title), text_of(&text),
                                    str_equals(json_text(message, "status"), "problem")},
                          request);
}

/* ---- which form a URL has ---- */

int notify_form_format(const char *form) {
        return find_form(form) ? find_form(form)->format : 0;
}

const char *notify_form_guess(const char *url, const char *host) {
        static const char *const of_hosts[][2] = {{"hooks.slack.com", "slack"},
                                                  {"discord.com", "discord"},
                                                  {"discordapp.com", "discord"},
                                                  {"api.telegram.org", "telegram"}};
        static const char *const of_first_labels[] = {"ntfy", "gotify", "mattermost"};

        if (notify_is_mail_url(url))
                return "email";
        for (size_t i = 0; i < ARRAY_SIZE(of_hosts); i++)
                if (strcasecmp(host, of_hosts[i][0]) == 0) /* Discord has an address for Slack's form */
                        return str_ends_with(url, "/slack") ? "slack" : of_hosts[i][1];
        for (size_t i = 0; i < ARRAY_SIZE(of_first_labels); i++)
                if (strncasecmp(host, of_first_labels[i], strlen(of_first_labels[i])) == 0 &&
                    host[strlen(of_first_labels[i])] == '.')
                        return of_first_labels[i];
        return "json";
}

int notify_form_check_url(const char *form, const char *url, Error *error) {
        const Slice chat = find_parameter(url, "chat_id");

        if (str_equals(form, "email") != notify_is_mail_url(url))
                return error_set(error, -EINVAL, "the format email, and no other, takes smtps:// or smtp://");
        if (str_equals(form, "telegram") &&
            (!strcasestr(url, "/sendMessage?") || chat.length == 0 || memchr(chat.data, '%', chat.length)))
                return error_set(error, -EINVAL,
                                 "Telegram's URL must end with /sendMessage?chat_id=CHAT, where CHAT is a number or "
                                 "@CHANNEL");
        return 0;
}
