/* The cloud-config has no address of this machine, as the installed system may get another one than the installer. */
#include "host/installer/answers.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <strings.h>

#include "cluster/rules/paths.h"

#define BLANKS " \t"
#define CREATED_MARK "/var/lib/faering/boot/cluster-created"

/* A cloud-init drive is applied after this cloud-config. The cluster must get the name and address that it sets. */
#define AFTER_DRIVES "After=faering-boot-cidata.service faering-boot-configdrive.service systemd-networkd.service\n"
#define WAIT_FOR_ADDRESS "ExecStartPre=-/usr/lib/systemd/systemd-networkd-wait-online --any --ipv4 --timeout=60\n"

static const char join_after_drive[] = "coreos:\n"
                                       "  units:\n"
                                       "    - name: faering-assemble.service\n"
                                       "      drop-ins:\n"
                                       "        - name: after-drive.conf\n"
                                       "          content: |\n"
                                       "            [Unit]\n"
                                       "            " AFTER_DRIVES "            [Service]\n"
                                       "            " WAIT_FOR_ADDRESS;

/* The key "faering" would need the address before a drive has set it. The mark keeps a machine that has left its cluster
 * from creating another one. The output has a token, which does not belong in the journal. */
static const char create_cluster[] = "coreos:\n"
                                     "  units:\n"
                                     "    - name: faering-new-cluster.service\n"
                                     "      command: start\n"
                                     "      runtime: true\n"
                                     "      content: |\n"
                                     "        [Unit]\n"
                                     "        Description=Creates a cluster at the first boot\n"
                                     "        ConditionPathExists=!" CREATED_MARK "\n"
                                     "        ConditionPathExists=!" MACHINE_CERTIFICATE "\n"
                                     "        Wants=network-online.target\n"
                                     "        After=network-online.target\n"
                                     "        " AFTER_DRIVES "        [Service]\n"
                                     "        Type=oneshot\n"
                                     "        ExecStart=faering cluster init\n"
                                     "        ExecStartPost=touch " CREATED_MARK "\n"
                                     "        StandardOutput=null\n"
                                     "        StandardError=journal\n"
                                     "        Restart=on-failure\n"
                                     "        RestartSec=10\n";

void answers_deinit(Answers *answers) {
        string_list_deinit(&answers->keys);
        explicit_bzero(answers, sizeof(*answers));
}

int answers_parse_token(const char *line, ClusterAnswer *cluster, Error *error) {
        _cleanup_free_ char *text = calloc(strlen(line) + 1, 1);
        size_t length = 0;
        Token token;
        int r;

        if (!text)
                return -ENOMEM;
        for (; *line; line++)
                if (!strchr(BLANKS, *line))
                        text[length++] = (char)toupper((unsigned char)*line);
        r = token_parse(text, &token, error);
        if (r < 0)
                return r;
        if (token_is_founding(&token))
                return error_set(error, -EINVAL,
                                 "that token is for machines that create a cluster together; \"faering cluster token\" "
                                 "on a member, without --new, prints one for joining");
        cluster->token = token;
        cluster->has_token = true;
        return 0;
}

int answers_parse_cluster(const char *line, ClusterAnswer *cluster, Error *error) {
        static const char *const command[] = {"sudo", "faering", "cluster", "join"};
        _cleanup_free_ char *copy = strdup(line);
        char *rest = NULL;
        const char *word, *token;
        int r;

        if (!copy)
                return -ENOMEM;
        word = strtok_r(copy, BLANKS, &rest);
        for (size_t i = 0; i < ARRAY_SIZE(command); i++)
                if (word && str_equals(word, command[i]))
                        word = strtok_r(NULL, BLANKS, &rest);
        token = word ? rest + strspn(rest, BLANKS) : "";
        if (word && !*token && (strcasecmp(word, "new") == 0 || strcasecmp(word, "none") == 0)) {
                *cluster =
                        (ClusterAnswer){.choice = strcasecmp(word, "new") ? CLUSTER_CHOICE_NONE : CLUSTER_CHOICE_NEW};
                return 0;
        }
        if (!word || !strpbrk(word, ".:"))
                return error_set(error, -EINVAL, "type new, none, or the address of a member, such as 10.0.0.1");
        r = machine_address_check(word, cluster->address, error);
        if (r < 0)
                return r;
        cluster->choice = CLUSTER_CHOICE_JOIN;
        return *token ? answers_parse_token(token, cluster, error) : 0;
}

/* "$" is escaped because $private_ipv4 and the like are replaced before the YAML is read. */
static void append_line(Buffer *to, const char *start, const char *value) {
        (void)buffer_printf(to, "%s \"", start);
        for (; *value; value++)
                if (strchr("\"\\$", *value))
                        (void)buffer_printf(to, "\\x%02x", (unsigned)*value);
                else
                        (void)buffer_append_byte(to, *value);
        (void)buffer_append_string(to, "\"\n");
}

int answers_format(const Answers *answers, Buffer *to) {
        const ClusterAnswer *cluster = &answers->cluster;
        char token[TOKEN_TEXT_MAX];

        (void)buffer_append_string(
                to, "#cloud-config\n# Written by \"faering host install\", and applied at every boot.\n");
        if (*answers->name)
                append_line(to, "hostname:", answers->name);
        if (answers->keys.length > 0)
                (void)buffer_append_string(to, "ssh_authorized_keys:\n");
        for (size_t i = 0; i < answers->keys.length; i++)
                append_line(to, "  -", answers->keys.items[i]);
        if (cluster->choice == CLUSTER_CHOICE_NEW)
                (void)buffer_printf(to, "%s%s", create_cluster,
                                    answers->has_cloud_drive ? "        " WAIT_FOR_ADDRESS : "");
        if (cluster->choice == CLUSTER_CHOICE_JOIN) {
                assert(cluster->has_token);
                token_format(&cluster->token, token);
                append_line(to, "faering:\n  machines:\n    -", cluster->address);
                append_line(to, "  token:", token);
                (void)buffer_append_string(to, answers->has_cloud_drive ? join_after_drive : "");
        }
        return buffer_failed(to);
}
