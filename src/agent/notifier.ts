/** The interface through which the agent's components show notices to a command's user. */

/** Shows one-line notices on the command's standard error. */
export interface Notifier {
  notify(message: string): void;
  /** Shows `message`, unless it is undefined, at most once per topic and terminal session. */
  notifyOnce(topic: string, message: string | undefined): void;
  /** Shows `message` for each command, but only for the first command of a build that has this topic. */
  notifyOncePerBuild(message: string, topic?: string): void;
}
