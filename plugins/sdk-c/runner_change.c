/* Converts the contract's `change` into C strings and structs. Nothing of it is freed: an instance serves one call. */
#include "runner_plugin.h"

#include <math.h>
#include <stdlib.h>

static void *allocate(size_t count, size_t size) {
  void *memory = calloc(count ? count : 1, size);
  if (!memory) abort();
  return memory;
}

static const char *convert_text(const plugin_string_t *text) {
  return memcpy(allocate(text->len + 1, 1), text->ptr, text->len);
}

static const char *convert_optional_text(const plugin_option_string_t *text) {
  return text->is_some ? convert_text(&text->val) : NULL;
}

static const char *read_text(void (*read)(plugin_string_t *)) {
  plugin_string_t text;
  read(&text);
  return convert_text(&text);
}

static runner_labels_t convert_labels(const runner_plugin_change_list_label_t *labels) {
  runner_label_t *items = allocate(labels->len, sizeof *items);
  for (size_t i = 0; i < labels->len; i++)
    items[i] = (runner_label_t){convert_text(&labels->ptr[i].key), convert_text(&labels->ptr[i].value)};
  return (runner_labels_t){items, labels->len};
}

static const runner_participant_t *convert_participants(const runner_plugin_change_participant_t *from, size_t len) {
  runner_participant_t *participants = allocate(len, sizeof *participants);
  for (size_t i = 0; i < len; i++) {
    participants[i].id = convert_optional_text(&from[i].id);
    participants[i].name = convert_text(&from[i].name);
    participants[i].labels = convert_labels(&from[i].labels);
  }
  return participants;
}

static const runner_participant_t *read_participant(bool (*read)(runner_plugin_change_participant_t *)) {
  runner_plugin_change_participant_t participant;
  return read(&participant) ? convert_participants(&participant, 1) : NULL;
}

static void read_change(runner_change_t *change) {
  change->operation = read_text(runner_plugin_change_operation);
  change->run = read_text(runner_plugin_change_run);
  change->initiator = read_text(runner_plugin_change_initiator);
  change->joining = read_participant(runner_plugin_change_joining);
  change->leaving = read_participant(runner_plugin_change_leaving);
  change->leaving_is_lost = runner_plugin_change_leaving_is_lost();

  runner_plugin_change_list_label_t labels;
  runner_plugin_change_labels(&labels);
  change->labels = convert_labels(&labels);

  runner_plugin_change_list_participant_t voters;
  runner_plugin_change_voters_after(&voters);
  change->voters_after = convert_participants(voters.ptr, voters.len);
  change->voters_after_len = voters.len;

  plugin_string_t reason;
  change->override_reason = runner_plugin_change_override_reason(&reason) ? convert_text(&reason) : NULL;
}

const runner_change_t *runner_change(void) {
  static runner_change_t change;
  if (!change.operation) read_change(&change);
  return *change.operation ? &change : NULL;
}

runner_labels_t runner_member_labels(runner_member_t member) {
  plugin_string_t id;
  runner_plugin_facts_method_member_id(member, &id);
  runner_plugin_change_list_label_t labels;
  runner_plugin_change_member_labels(&id, &labels);
  return convert_labels(&labels);
}

const char *runner_find_label(runner_labels_t labels, const char *key) {
  for (size_t i = 0; i < labels.len; i++)
    if (strcmp(labels.items[i].key, key) == 0) return labels.items[i].value;
  return NULL;
}

static const runner_identity_t *convert_identity(const runner_plugin_change_identity_t *from) {
  runner_identity_t *identity = allocate(1, sizeof *identity);
  identity->user = convert_text(&from->user);
  identity->sudo_user = convert_optional_text(&from->sudo_user);
  identity->host = convert_text(&from->host);
  return identity;
}

static runner_policies_t convert_policies(const runner_plugin_change_list_policy_t *policies) {
  runner_policy_t *items = allocate(policies->len, sizeof *items);
  for (size_t i = 0; i < policies->len; i++)
    items[i] = (runner_policy_t){convert_text(&policies->ptr[i].name), convert_text(&policies->ptr[i].digest)};
  return (runner_policies_t){items, policies->len};
}

static runner_history_entry_t convert_history_entry(const runner_plugin_change_history_entry_t *from) {
  return (runner_history_entry_t){
      .operation = convert_text(&from->operation),
      .at_ms = from->at_ms,
      .run = convert_optional_text(&from->run),
      .member = convert_optional_text(&from->member),
      .author = from->author.is_some ? convert_identity(&from->author.val) : NULL,
      .initiator = convert_optional_text(&from->initiator),
      .labels = convert_labels(&from->labels),
      .policies = convert_policies(&from->policies),
      .override_reason = convert_optional_text(&from->override_reason),
      .outcome = convert_optional_text(&from->outcome),
      .has_changed_voters = from->has_changed_voters,
  };
}

const runner_identity_t *runner_author(void) {
  runner_plugin_change_identity_t author;
  return runner_plugin_change_author(&author) ? convert_identity(&author) : NULL;
}

runner_policies_t runner_policies(void) {
  runner_plugin_change_list_policy_t policies;
  runner_plugin_change_policies(&policies);
  return convert_policies(&policies);
}

const char *runner_history(runner_history_t *history) {
  runner_plugin_change_list_history_entry_t entries;
  plugin_string_t error;
  if (!runner_plugin_change_history(&entries, &error)) return convert_text(&error);

  runner_history_entry_t *items = allocate(entries.len, sizeof *items);
  for (size_t i = 0; i < entries.len; i++) items[i] = convert_history_entry(&entries.ptr[i]);
  *history = (runner_history_t){items, entries.len};
  return NULL;
}

const char *runner_member_metric(runner_member_t member, const char *name, runner_measurement_t *measurement) {
  plugin_string_t id;
  runner_plugin_facts_method_member_id(member, &id);
  return runner_member_metric_by_id(convert_text(&id), name, measurement);
}

const char *runner_member_metric_by_id(const char *id, const char *name, runner_measurement_t *measurement) {
  *measurement = (runner_measurement_t){.value = NAN, .rate = NAN, .quantile = NAN};
  if (!id) return "the member has no id yet";

  plugin_string_t id_text, name_text, error;
  plugin_string_set(&id_text, id);
  plugin_string_set(&name_text, name);
  runner_plugin_change_measurement_t from;
  if (!runner_plugin_change_member_metric(&id_text, &name_text, &from, &error)) return convert_text(&error);

  measurement->value = from.value;
  measurement->has_rate = from.rate.is_some;
  measurement->has_quantile = from.quantile.is_some;
  if (from.rate.is_some) measurement->rate = from.rate.val;
  if (from.quantile.is_some) measurement->quantile = from.quantile.val;
  return NULL;
}

const char *runner_fact(const char *name, const char **json) {
  *json = NULL;
  plugin_string_t name_text, text, error;
  plugin_string_set(&name_text, name);
  if (!runner_plugin_change_fact(&name_text, &text, &error)) return convert_text(&error);

  *json = convert_text(&text);
  return NULL;
}
