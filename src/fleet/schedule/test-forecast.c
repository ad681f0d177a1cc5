/* Forecasts for seeded clusters with every kind of tie between units and machines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/test-seeds.h"
#include "fleet/schedule/forecast.h"
#include "fleet/schedule/global.h"
#include "fleet/schedule/homes.h"

enum { CLUSTERS = 200, MACHINES = 5, UNITS = 30 };

static void add_machine(Picture *picture, unsigned number) {
        char id[32], key[] = "zone", zone[] = {(char)('a' + number % 2), '\0'}, volume[32];

        (void)snprintf(id, sizeof(id), "m%u", number);
        (void)snprintf(volume, sizeof(volume), "data%u", number);
        assert_int_equal(picture_put_machine(picture, id, "", &(MetadataPair){key, zone}, 1), 0);
        assert_int_equal(picture_set_capacity(picture, id, 2000, 0), 0);
        assert_int_equal(picture_set_traits(picture, id, true, false), 0);
        assert_int_equal(picture_set_identity(picture, id, id, true, true), 0);
        assert_int_equal(picture_set_lacks_fence(picture, id, number == 0), 0);
        assert_int_equal(picture_set_home(picture, volume, id), 0);
}

static void add_unit(Random *random, Picture *picture, unsigned number) {
        static const char *const lines[][2] = {{"#", ""},
                                               {"#", ""},
                                               {"Conflicts=u", "*"},
                                               {"Avoids=u", "*"},
                                               {"Memory=70", ""},
                                               {"Overlap=no\n#", ""},
                                               {"Store=true\n#", ""},
                                               {"Spread=zone g", ""},
                                               {"Together=g", ""},
                                               {"Port=8", ""},
                                               {"MachineOf=u", ".service"},
                                               {"Volume=data", ""},
                                               {"MachineName=m", ""}};
        _cleanup_free_ char *name = str_printf("u%u.service", number);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_unitfile_ UnitFile file = {0};
        UnitRequirements requirements;

        (void)buffer_printf(&text, "[X-Fleet]\n%s", number == UNITS - 1 ? "Global=true\n" : "");
        for (int i = 0; i < 2 && number < UNITS - 1; i++) {
                const char *const *line = lines[random_below(random, ARRAY_SIZE(lines))];

                (void)buffer_printf(&text, "%s%u%s\n", line[0], (unsigned)random_below(random, MACHINES), line[1]);
        }
        assert_int_equal(unitfile_parse(&file, buffer_slice(&text), NULL, NULL), 0);
        assert_int_equal(unit_requirements_read(&file, name, &requirements), 0);
        assert_int_equal(picture_put_unit(picture, name, &requirements, UNIT_LAUNCHED, number), 0);
}

static void make_cluster(uint64_t seed, Picture *ret) {
        _cleanup_picture_ Picture empty = {0}, placed = {0};
        Random random;

        random_seed(&random, seed);
        for (unsigned i = 0; i < MACHINES; i++)
                add_machine(&empty, i);
        for (unsigned i = 0; i < UNITS; i++)
                add_unit(&random, &empty, i);
        assert_int_equal(schedule_settle(&empty, &placed), 0);
        assert_int_equal(picture_set_cordon(&placed, "m1", seed % 3 ? CORDON_NONE : CORDON_CLOSED), 0);
        assert_int_equal(picture_set_disk_full(&placed, "m2", seed % 5 ? NULL : "it is full"), 0);
        assert_int_equal(schedule_settle(&placed, ret), 0);
}

/* Clients of older daemons find the same in the text. */
static void check_choice(const ForecastRow *row) {
        assert_int_equal(row->choice.kind, str_starts_with(row->reason, "least loaded of 1 eligible") ? CHOICE_ONLY
                                           : str_starts_with(row->reason, "least loaded") ? CHOICE_LEAST_LOADED
                                                                                          : CHOICE_OTHER);
        if (row->choice.kind != CHOICE_OTHER)
                assert_ptr_equal(row->reason + row->choice.length,
                                 strstr(row->reason, "; not ") ?: strchr(row->reason, 0));
}

static void test_a_loss_leaves_no_trace_for_the_next(void **state) {
        (void)state;
        for (uint64_t seed = 1; seed <= test_seeds(CLUSTERS); seed++) {
                _cleanup_picture_ Picture settled = {0}, scratch = {0};

                make_cluster(seed, &settled);
                assert_int_equal(picture_copy(&settled, &scratch), 0);
                for (size_t i = 0; i < MACHINES; i++) {
                        const StringList lost = {.items = &settled.slots[i]->id, .length = 1};
                        _cleanup_forecast_ Forecast slow = {0}, quick = {0};

                        assert_int_equal(schedule_forecast_fate(&settled, &lost, FATE_LOST, &slow), 0);
                        assert_int_equal(schedule_forecast_one_loss(&settled, &scratch, lost.items[0], &quick), 0);
                        assert_int_equal(slow.length, quick.length);
                        for (size_t k = 0; k < slow.length; k++) {
                                check_choice(&slow.rows[k]);
                                check_choice(&quick.rows[k]);
                                assert_string_equal(slow.rows[k].unit, quick.rows[k].unit);
                                assert_string_equal(slow.rows[k].to ?: "", quick.rows[k].to ?: "");
                                /* Of two units that hold its ports, a reason may name either. */
                                if (!strstr(slow.rows[k].reason, " has port "))
                                        assert_string_equal(slow.rows[k].reason, quick.rows[k].reason);
                        }
                }
        }
}

static void test_a_drain_accounts_for_each_unit_once(void **state) {
        (void)state;
        for (uint64_t seed = 1; seed <= test_seeds(CLUSTERS); seed++) {
                _cleanup_picture_ Picture settled = {0};
                _cleanup_forecast_ Forecast forecast = {0};
                PictureMachine *machine;

                make_cluster(seed, &settled);
                machine = settled.slots[seed % MACHINES];
                assert_int_equal(schedule_forecast_fate(&settled, &(StringList){.items = &machine->id, .length = 1},
                                                        FATE_DRAINED, &forecast),
                                 0);
                for (size_t i = 0; i < machine->occupants.length; i++) {
                        const PictureUnit *unit = machine->occupants.items[i];
                        size_t count = 0;

                        for (size_t k = 0; k < forecast.length; k++) {
                                const ForecastRow *row = &forecast.rows[k];

                                if (!str_equals(row->unit, picture_unit_name(unit)) ||
                                    !str_equals(row->from ?: "", machine->id))
                                        continue;
                                count++;
                                check_choice(row);
                                assert_true(row->homeless == (!row->to || str_equals(row->to, machine->id)));
                                assert_true(unit->requirements->volumes.length == 0 || !row->to);
                        }
                        assert_int_equal(count, !unit->requirements->global);
                }
        }
}

static void put_text(Picture *picture, const char *name, const char *text) {
        _cleanup_unitfile_ UnitFile file = {0};
        UnitRequirements requirements;

        assert_int_equal(unitfile_parse(&file, slice_from(text), NULL, NULL), 0);
        assert_int_equal(unit_requirements_read(&file, name, &requirements), 0);
        assert_int_equal(picture_put_unit(picture, name, &requirements, UNIT_LAUNCHED, picture->units.length), 0);
}

static void test_a_global_unit_says_where_it_is_missed(void **state) {
        static const GlobalPlace wanted[] = {GLOBAL_RUNS, GLOBAL_UNTRUSTED, GLOBAL_BLOCKED, GLOBAL_UNWANTED};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        _cleanup_picture_ Picture picture = {0};

        (void)state;
        for (unsigned i = 0; i < ARRAY_SIZE(wanted); i++)
                add_machine(&picture, i);
        assert_int_equal(picture_set_identity(&picture, "m1", "m1", true, false), 0);
        put_text(&picture, "web.service", "[X-Fleet]\nPort=80\n");
        assert_int_equal(picture_set_target(&picture, "web.service", "m2"), 0);
        put_text(&picture, "all.service", "[X-Fleet]\nGlobal=true\nPort=80\nFiles=a@b\nMachineName=m0 m1 m2\n");
        for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
                assert_int_equal(schedule_global_place(picture_unit(&picture, "all.service"), picture.slots[i], &why),
                                 wanted[i]);
        assert_non_null(strstr(buffer_string(&why), "machine m1 may not have secrets"));
        assert_non_null(strstr(buffer_string(&why), "on machine m2, web.service has its port 80"));
}

#define DB "Role=db tcp://:1\n"

/* The three members have their data on m0, m1 and m2, and web runs on m3. m0 is drained. */
static void check_outage(const char *const members[3][2], const char *web, const char *expected) {
        _cleanup_picture_ Picture picture = {0}, settled = {0};
        _cleanup_free_ char *client = str_printf("[X-Fleet]\nMachineName=m3\n%s\n", web);
        _cleanup_forecast_ Forecast forecast = {0};
        _cleanup_buffer_ Buffer found = BUFFER_INIT;

        for (unsigned i = 0; i < 4; i++)
                add_machine(&picture, i);
        for (unsigned i = 0; i < 3; i++) {
                _cleanup_free_ char *text = str_printf("[X-Fleet]\nVolume=data%u\n%s", i, members[i][1]);

                put_text(&picture, members[i][0], text);
        }
        put_text(&picture, "web.service", client);
        assert_int_equal(schedule_settle(&picture, &settled), 0);
        assert_int_equal(schedule_forecast_fate(&settled, &(StringList){.items = &settled.slots[0]->id, .length = 1},
                                                FATE_DRAINED, &forecast),
                         0);
        for (size_t i = 0; i < forecast.stopped.length; i++)
                (void)buffer_printf(&found, "%s stops. ", forecast.stopped.items[i]);
        for (size_t i = 0; i < forecast.needing.length; i++)
                (void)buffer_printf(&found, "%s needs it.", forecast.needing.items[i]);
        assert_string_equal(buffer_string(&found) ?: "", expected);
}

static void test_a_role_spares_only_those_whose_need_the_next_holder_meets(_unused_ void **state) {
        static const char *const one[3][2] = {{"pg@1.service", "Network=n\n" DB},
                                              {"pg@2.service", "Network=n\n" DB},
                                              {"pg@3.service", "Network=n\n" DB}};
        static const char *const three[3][2] = {{"a@1.service", "Network=n\n" DB},
                                                {"b@1.service", "Network=n\n" DB},
                                                {"c@1.service", "Network=n\n" DB}};

        check_outage(one, "Needs=pg@.service", "");
        check_outage(one, "Needs=pg@2.service", "");
        check_outage(one, "Needs=pg@1.service", "web.service needs it.");
        check_outage(three, "", "");
        check_outage(three, "Needs=a@.service", "web.service needs it.");
}

static void test_a_role_must_go_on_in_each_network_and_must_not_be_optional(_unused_ void **state) {
        static const char *const cases[][3] = {
                {"Network=n\nNetwork=back\n" DB, "Network=n\n" DB, "a.service stops. "},
                {"Network=n\n" DB, "Network=back\nNetwork=n\n" DB, ""},
                {"Network=n\n" DB, "Network=n db\n", "a.service stops. "},
                {"Network=n\nRole=db tcp://:1 optional\n", "Network=n\n" DB, "a.service stops. "},
                {"Network=n\nRole=read tcp://:1 optional\n" DB, "Network=n\n" DB, ""},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                check_outage((const char *const[3][2]){{"a.service", cases[i][0]},
                                                       {"b.service", cases[i][1]},
                                                       {"c.service", cases[i][1]}},
                             "", cases[i][2]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_loss_leaves_no_trace_for_the_next),
                cmocka_unit_test(test_a_drain_accounts_for_each_unit_once),
                cmocka_unit_test(test_a_global_unit_says_where_it_is_missed),
                cmocka_unit_test(test_a_role_spares_only_those_whose_need_the_next_holder_meets),
                cmocka_unit_test(test_a_role_must_go_on_in_each_network_and_must_not_be_optional),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
