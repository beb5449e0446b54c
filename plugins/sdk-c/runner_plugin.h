/* Write runner plugins in C: a function and a table of settings per role.
 *
 * What is not here is in plugin.h, which `runner plugin build` generates from the contract: `runner_plugin_facts_…`. */
#ifndef RUNNER_PLUGIN_H
#define RUNNER_PLUGIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "plugin.h"

/* Room for a member's id, with its end. */
#define RUNNER_ID 32

/* Room for a message. */
#define RUNNER_MESSAGE 512

typedef runner_plugin_facts_borrow_cluster_t runner_cluster_t;
typedef runner_plugin_facts_borrow_member_t runner_member_t;
typedef runner_plugin_facts_borrow_newcomer_t runner_newcomer_t;
typedef runner_plugin_facts_borrow_samples_t runner_samples_t;

/* One setting: a whole number. A table of them ends with {0}. */
typedef struct {
  const char *name;
  int64_t value, min, max; /* value: the default */
} runner_setting_t;

typedef enum { RUNNER_DEBUG, RUNNER_INFO, RUNNER_WARN, RUNNER_FAILURE } runner_level_t;

/* A message for whoever reads the run. */
void runner_log(runner_level_t level, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Copies a text of the contract into a buffer, cut where it is too long, and frees it. */
void runner_text(char *buffer, size_t size, plugin_string_t *text);

/* The window of samples, oldest first: 0 … len - 1. */
uint32_t runner_samples_len(runner_samples_t window);
uint64_t runner_samples_at_ms(runner_samples_t window, uint32_t i);
uint64_t runner_samples_lag(runner_samples_t window, uint32_t i);
uint64_t runner_samples_term(runner_samples_t window, uint32_t i);
bool runner_samples_reachable(runner_samples_t window, uint32_t i);
/* The leader's member id; false where there was none. */
bool runner_samples_leader(runner_samples_t window, uint32_t i, char id[RUNNER_ID]);

/* The labels of a Node or of a run, sorted by key. */
typedef struct {
  const char *key, *value;
} runner_label_t;
typedef struct {
  const runner_label_t *items;
  size_t len;
} runner_labels_t;

/* A member that is in the cluster before or after the change. */
typedef struct {
  const char *id; /* NULL before it has been added */
  const char *name;
  runner_labels_t labels; /* of its Node; those of the member that joins include the run's */
} runner_participant_t;

/* A change of the members. */
typedef struct {
  const char *operation;               /* join, replace, promote or remove; new ones may appear in any release */
  const char *run;                     /* the run's id */
  const char *initiator;               /* operator or watcher */
  runner_labels_t labels;              /* the run's, from --label */
  const runner_participant_t *joining; /* NULL in a removal */
  const runner_participant_t *leaving; /* NULL unless a member is removed or replaced */
  bool leaving_is_lost;                /* whether that member leaves because it is down */
  const runner_participant_t *voters_after;
  size_t voters_after_len;
  const char *override_reason; /* NULL if the policy is obeyed */
} runner_change_t;

/* A user on a machine, as that machine has said. It proves nothing. */
typedef struct {
  const char *user;
  const char *sudo_user; /* who has called sudo; NULL without sudo */
  const char *host;
} runner_identity_t;

typedef struct {
  const char *name;
  const char *digest; /* sha256: and 64 hexadecimal digits */
} runner_policy_t;
typedef struct {
  const runner_policy_t *items;
  size_t len;
} runner_policies_t;

/* An entry of the cluster's history. */
typedef struct {
  const char *operation;           /* that of a change, recover, policy, or unrecorded for another tool's change */
  uint64_t at_ms;                  /* when it was made or noticed, in milliseconds since 1970 (UTC) */
  const char *run;                 /* the run's id, or NULL */
  const char *member;              /* the name of the member that the run was about, or NULL */
  const runner_identity_t *author; /* NULL for an unrecorded change */
  const char *initiator;           /* operator or watcher; NULL for an unrecorded change */
  runner_labels_t labels;          /* the run's */
  runner_policies_t policies;      /* the run's; for a change of policies, the new ones */
  const char *override_reason;     /* NULL if the policy was obeyed */
  const char *outcome;             /* how the run ended; NULL if it is unfinished or unrecorded */
  bool has_changed_voters;         /* false for a standby, an undone join and a change of policies */
} runner_history_entry_t;
typedef struct {
  const runner_history_entry_t *items;
  size_t len;
} runner_history_t;

/* One of a member's metrics. runner reads it once a second, if the plugin's entry in the policy names it under `metrics`.
 * A number that is not known is NAN, so that it cannot pass for zero. */
typedef struct {
  double value;      /* the latest; for a histogram, the number of its observations */
  double rate;       /* how much value has grown per second in the window */
  double quantile;   /* the entry's quantile of a histogram's observations in the window */
  bool has_rate;     /* false until the readings span the window */
  bool has_quantile; /* false until then too, and while the window has fewer than 10 observations */
} runner_measurement_t;

/* What the next eight functions return lasts until the call ends, and is not freed. */

/* The change that the call is about; NULL if it is about none, like the news of a lost voter. */
const runner_change_t *runner_change(void);
/* The labels of a member's Node. */
runner_labels_t runner_member_labels(runner_member_t member);
/* The value of a label; NULL if there is none. */
const char *runner_find_label(runner_labels_t labels, const char *key);

/* Who runs the command; NULL if that is not known. Needs contract 0.1.3. */
const runner_identity_t *runner_author(void);
/* The policies of the run. For a change of policies: those that have come, or else those that have gone. Needs contract 0.1.3. */
runner_policies_t runner_policies(void);
/* Reads the newest 20 entries that have changed the voters and the newest 20 others, oldest first, without this run's own.
 * Returns NULL, or else why the history is not known: never treat that as an empty history. Needs contract 0.1.3. */
const char *runner_history(runner_history_t *history) __attribute__((warn_unused_result));

/* Reads the member's metric that the plugin's entry calls `name`.
 * Returns NULL, or else why the metric is not known: never treat that as zero. Needs contract 0.1.4. */
const char *runner_member_metric(runner_member_t member, const char *name, runner_measurement_t *measurement)
    __attribute__((warn_unused_result));
/* The same for the member with this id. The NULL of a participant that has not been added is an unknown member. */
const char *runner_member_metric_by_id(const char *id, const char *name, runner_measurement_t *measurement)
    __attribute__((warn_unused_result));

/* Reads the fact that rules know as `change.NAME`, as JSON. An absent fact is `null`.
 * Returns NULL, or else that this runner has no such fact, or that the call is about no change. Needs contract 0.1.5. */
const char *runner_fact(const char *name, const char **json) __attribute__((warn_unused_result));

#ifdef RUNNER_PROMOTION
typedef struct {
  enum { RUNNER_APPROVE, RUNNER_WAIT, RUNNER_REJECT, RUNNER_CANNOT_TELL } kind;
  uint32_t retry_after_ms; /* 0: with the next sample */
  char text[RUNNER_MESSAGE];
} runner_verdict_t;

runner_verdict_t runner_approve(void);
/* Not yet: asked again after so many milliseconds. */
runner_verdict_t runner_wait(uint32_t retry_after_ms, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Give up: the join is undone. */
runner_verdict_t runner_reject(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* It cannot be judged; what becomes of the join is the plugin's failure policy. */
runner_verdict_t runner_cannot_tell(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* To be written by the plugin. */
extern const runner_setting_t promotion_settings[];
runner_verdict_t promotion(runner_cluster_t cluster, runner_member_t candidate, runner_samples_t window, const int64_t *settings);
#endif

#ifdef RUNNER_HEALTH_CHECK
typedef enum { RUNNER_NOTE, RUNNER_WARNING, RUNNER_ERROR } runner_severity_t;

/* Something worth saying; remedy and member may be NULL. */
void runner_finding(runner_severity_t severity, const char *code, const char *remedy, const char *member, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/* To be written by the plugin. */
extern const runner_setting_t health_check_settings[];
void health_check(runner_cluster_t cluster, runner_newcomer_t newcomer, const int64_t *settings);
#endif

#ifdef RUNNER_NOTIFIER
/* To be written by the plugin. */
extern const runner_setting_t notifier_settings[];
const char *notifier(const char *kind, uint64_t at_ms, const char *json, const int64_t *settings);
#endif

/* Logs a printed line that has no newline yet. The SDK calls this after each call of a role. */
void runner_end_output(void);

#endif
