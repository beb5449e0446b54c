// The change of the members that a call is about, as plain objects.
import * as host from 'runner:plugin/change@0.1.5';
import { convertLabels } from './labels.js';

/** @param {host.Participant} participant */
const convertParticipant = ({ id, name, labels }) => ({ id: id ?? null, name, labels: convertLabels(labels) });

/** @param {string} id */
export const readMemberLabels = (id) => convertLabels(host.memberLabels(id));

/** @returns {import('runner-plugin').Change | null} */
export function readChange() {
  const operation = host.operation();
  if (operation === '') return null;
  const joining = host.joining();
  const leaving = host.leaving();
  return {
    operation,
    run: host.run(),
    initiator: host.initiator(),
    labels: convertLabels(host.labels()),
    joining: joining ? convertParticipant(joining) : null,
    leaving: leaving ? convertParticipant(leaving) : null,
    leavingIsLost: host.leavingIsLost(),
    votersAfter: host.votersAfter().map(convertParticipant),
    overrideReason: host.overrideReason() ?? null,
  };
}
