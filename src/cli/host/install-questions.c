/* Made for a console of 80 columns on which nothing can be pasted. Questions go to standard error, as in confirm.c. */
#include "cli/host/install-questions.h"

#include <errno.h>
#include <stdio.h>
#include <termios.h>

#include "base/random.h"
#include "base/text.h"
#include "cli/table.h"
#include "cli/verb.h"
#include "host/installer/device.h"
#include "host/installer/invitation.h"
#include "host/installer/keys.h"
#include "host/installer/printable.h"

enum { ANSWER_MAX = 4097 }; /* a terminal's longest line, and NUL */

static void say(const char *text) {
        cli_flush();
        (void)fputs(text, stderr);
}

static int ask(const char *prompt, char answer[static ANSWER_MAX], Error *error) {
        Slice text;

        say(prompt);
        if (!fgets(answer, ANSWER_MAX, stdin)) {
                say("\n");
                (void)error_set(error, -ECANCELED, "the input ended before all questions were answered");
                return -ECANCELED;
        }
        text = slice_trim(slice_from(answer));
        memmove(answer, text.data, text.length);
        answer[text.length] = '\0';
        return 0;
}

/* Says why an answer is wrong. Further lines that were pasted with it must not answer the next questions. */
static void object(Error *why) {
        (void)tcflush(STDIN_FILENO, TCIFLUSH);
        (void)fprintf(stderr, "  %s\n", *why->text ? printable(why->text) : "out of memory");
        *why = ERROR_NONE;
}

int questions_confirm(const char *question, Error *error) {
        char answer[ANSWER_MAX];

        for (;;) {
                int word;

                (void)tcflush(STDIN_FILENO, TCIFLUSH);
                say(question);
                if (ask(" [yes/no] ", answer, error) < 0)
                        return -ECANCELED;
                word = slice_find_word(slice_from("no yes n y"), ' ', slice_from(str_lower(answer)));
                if (word >= 0)
                        return word % 2;
        }
}

int questions_ask_disk(const Disks *disks, const Disk **ret, Error *error) {
        _cleanup_table_ Table table = {0};
        char answer[ANSWER_MAX];

        if (disks_tabulate(disks, &table) < 0)
                return -ENOMEM;
        if (disks->offered > 0)
                table_print(&table, TABLE_SPACES, true);
        for (size_t i = 0; i < disks->count; i++)
                if (*disks->items[i].refusal && !disks->items[i].is_hidden)
                        printf("Not offered: %s %s.\n", disks->items[i].path + strlen("/dev/"),
                               disks->items[i].refusal);
        if (disks->offered == 0)
                return error_set(
                        error, -ENODEV,
                        "there is no disk to install on. Attach one of at least 2 GiB; if there is one, set its "
                        "controller to AHCI in the firmware's setup");
        say("\n");
        while (ask("Disk to erase and install on: ", answer, error) >= 0) {
                if (!*answer)
                        continue;
                *ret = devices_choose(disks, answer, error);
                if (*ret)
                        return 0;
                object(error);
        }
        return -ECANCELED;
}

/* The default is random: cheap boards share their serial numbers and UUIDs. */
static int ask_name(Answers *answers, Error *error) {
        char answer[ANSWER_MAX], prompt[2 * MACHINE_NAME_MAX];
        uint32_t number;

        random_secret(&number, sizeof(number));
        (void)snprintf(answers->name, sizeof(answers->name), "faering-%06x", number >> 8);
        (void)snprintf(prompt, sizeof(prompt), "Name of this machine [%s]: ", answers->name);
        while (ask(prompt, answer, error) >= 0) {
                if (!*answer)
                        return 0;
                if (machine_name_check(answer, error) >= 0) {
                        TEXT_COPY(answers->name, answer);
                        return 0;
                }
                object(error);
        }
        return -ECANCELED;
}

static int ask_keys(Answers *answers, Error *error) {
        char answer[ANSWER_MAX];

        say("\nThe user core logs in with your public SSH key. Give gh:NAME for the keys of\n"
            "a GitHub account, a URL that serves keys, a file, or the key itself.\n");
        while (ask(answers->has_cloud_drive ? "SSH key [only those of the drive]: " : "SSH key: ", answer, error) >=
               0) {
                _cleanup_string_list_ StringList keys = {0};
                _cleanup_buffer_ Buffer fingerprints = BUFFER_INIT;
                int r;

                if (!*answer && answers->has_cloud_drive)
                        return 0;
                if (public_keys_load(answer, &keys, &fingerprints, error) < 0) {
                        object(error);
                        continue;
                }
                say(text_of(&fingerprints));
                /* One wrong letter in an account's name gives a stranger's keys. */
                r = public_keys_are_remote(answer) ? questions_confirm("Are these your keys?", error) : 1;
                if (r == 0)
                        continue;
                string_list_swap(&answers->keys, &keys);
                return min_of(r, 0);
        }
        return -ECANCELED;
}

/* An empty line leaves `cluster` as it is. */
static int ask_token(ClusterAnswer *cluster, Error *error) {
        char answer[ANSWER_MAX];

        while (ask(cluster->has_token ? "Token [the same]: " : "Token: ", answer, error) >= 0) {
                if (!*answer || answers_parse_token(answer, cluster, error) >= 0)
                        return 0;
                object(error);
        }
        return -ECANCELED;
}

/* 1: address and token are to be used. */
static int try_cluster(const ClusterAnswer *cluster, Error *error) {
        char name[MACHINE_NAME_MAX + 1];
        int r = invitation_try(cluster, name, error);

        if (r >= 0) {
                (void)fprintf(stderr, "  Cluster \"%s\" accepts the token.\n", printable(name));
                return 1;
        }
        object(error);
        return r == -EHOSTUNREACH ? questions_confirm("Use this address and token anyway?", error) : 0;
}

static int ask_cluster(ClusterAnswer *cluster, Error *error) {
        char answer[ANSWER_MAX];

        say("\nTo join a cluster, run \"faering cluster token\" on a member, and give the\n"
            "address or the whole line that it prints. \"new\" starts a new cluster, and\n"
            "\"none\" leaves that for later.\n");
        while (ask("Cluster (ADDRESS, new or none): ", answer, error) >= 0) {
                ClusterAnswer given = {0};
                int r;

                if (answers_parse_cluster(answer, &given, error) < 0) {
                        object(error);
                        continue;
                }
                if (given.choice == CLUSTER_CHOICE_JOIN && !given.has_token) {
                        /* After a wrong address, nobody wants to type the token again. */
                        given.has_token = cluster->has_token;
                        given.token = cluster->token;
                        if (ask_token(&given, error) < 0)
                                return -ECANCELED;
                }
                *cluster = given;
                if (cluster->choice != CLUSTER_CHOICE_JOIN)
                        return 0;
                r = cluster->has_token ? try_cluster(cluster, error) : 0;
                if (r != 0)
                        return min_of(r, 0);
        }
        return -ECANCELED;
}

int questions_ask_machine(Answers *answers, Error *error) {
        int r = answers->has_cloud_drive ? 0 : ask_name(answers, error);

        if (r < 0)
                return r;
        r = ask_keys(answers, error);
        return r < 0 ? r : ask_cluster(&answers->cluster, error);
}
