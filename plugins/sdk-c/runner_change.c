/* Converts the contract's `change` into C strings and structs. Nothing of it is freed: an instance serves one call. */
#include "runner_plugin.h"

#include <stdlib.h>

static void *allocate(size_t count, size_t size) {
  void *memory = calloc(count ? count : 1, size);
  if (!memory) abort();
  return memory;
}

static const char *convert_text(const plugin_string_t *text) {
  return memcpy(allocate(text->len + 1, 1), text->ptr, text->len);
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
    participants[i].id = from[i].id.is_some ? convert_text(&from[i].id.val) : NULL;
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
