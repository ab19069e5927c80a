// The types that the files of the page share. They are here because a browser does not need them.

type Connection = import('./assets/connection/socket.js').Connection;
type Keep = import('./assets/store/keep.js').Keep;
type Link = import('./assets/connection/link.js').Link;
type Log = import('./assets/store/log.js').Log;
type Pane = import('./assets/widgets/panes.js').Pane;
/** What the store and the widgets may use. Features and the shell get the whole `Talk`. */
type Store = import('./assets/store/talk.js').Store;
type Talk = import('./assets/shell/talk.js').Talk;

/** A message. A reply that has arrived `isFolded` if only its thread shows it. A stored one `isCut` if its text may lack its end. */
type Line = { id: number; from: string; to: string; text: string; time: number; isFolded?: boolean; isCut?: boolean };
/** A mention or a followed reply, with a shortened text. `subject` is the text of its `root`, and `wasNew` its state when it was fetched. */
type ActivityItem = Line & { chat: string; isMention: boolean; wasNew: boolean; root: number; subject?: string };
/** A row shows its newest item. `ids` has all of them, the newest first. The row of a chat has none, but the `count` of its unread messages. */
type ActivityRow = ActivityItem & { key: string; ids: number[]; count?: number };
/** A chat with `count` unread messages that alert. `id` is its newest one, and `line` the newest that has been fetched. */
type WaitingChat = { chat: string; id: number; count: number; line?: Line };
/** `newest` and `time` are those of the last reply, and `names` begins with its sender. */
type ThreadSummary = { replies: number; newest: number; time: number; names: string[]; isFollowing?: boolean };
type Chat = { name: string; newest: number; read: number; unread: number; topic: string };

/** Something that a person has done, in the outbox. Which of the optional fields it has depends on its kind. */
type Action = {
  /** Its idempotency key. */
  key: string;
  kind: string;
  account: string;
  /** The id of the cluster in which it was made. It is empty until that is known. */
  cluster: string;
  order: number;
  chat: string;
  /** What the person has written. It is shown to them if the action is refused. */
  text: string;
  /** The message that it names, or one of them. Such an action is refused after a restore. */
  target?: number;
  /** Why it was refused, or why it `isOverdue`. A refusal `isFinal` if another try cannot help. */
  error?: string;
  isOverdue?: boolean;
  isFinal?: boolean;
  /** When it was made, and when it was last confirmed or retried, by this device's clock. 0.10.0 has stored at most a `time`. */
  typedAt?: number;
  confirmedAt?: number;
  /** The only tab that may send it, if its limit says so. */
  tab?: string;
  /** For an edit: the hash of the text from which the person started. It is empty or missing if that is unknown. */
  base?: string;
  /** Whether a replica may have it. */
  isBegun?: boolean;
  /** Grows while a tab is uploading it, or while the tab that it needs is open. */
  touches?: number;
  time?: number;
  value?: string;
  isOn?: boolean;
  fields?: Fields;
  /** For a message or a file: the root of the thread in whose panel it was written. */
  thread?: number;
  isBroadcast?: boolean;
  /** For a message: its id will be greater than this. */
  after?: number;
  file?: { name: string; isPrepared: boolean };
  seen?: Seen;
};
type NewAction = Pick<Action, 'kind' | 'chat'> & Partial<Omit<Action, 'account' | 'cluster'>>;
/** An action is sent only `within` this time, which `words` names. If it `needsItsTab`, closing that tab also ends the time. */
type ActionLimit = { within: number; words: string; needsItsTab?: boolean };
/** A row of the outbox's table. It needs only `limit`, `describe` and `toRequest`. */
type ActionKind = {
  /** When an action must be confirmed again: one of the `LIMITS`. */
  limit: ActionLimit | ((action: Action) => ActionLimit);
  /** Names an action in the lists of those that wait or were refused. */
  describe(action: Action): string;
  /** Stands before the reason of a refusal. The default is "Not done". */
  failure?: string;
  /** Reasons by their codes, where the usual ones do not fit. `explain` replaces this. */
  refusals?: Texts;
  explain?(reply: Reply, action: Action): string;
  /** Whether a refusal counts as a success. With the code `OVERDUE`: whether the action is dropped without a question. */
  isHarmless?(code: string, action: Action): boolean;
  /** Changes a copy of the message that a waiting action names. */
  preview?(item: Item, action: Action): void;
  /** It `isRepeat` if the reply may be that of an earlier attempt, and `isAwaited` if a caller shows the result. */
  onDone?(action: Action, reply: ActionReply, how: { isRepeat: boolean; isAwaited: boolean }): void;
  onRefused?(action: Action): void;
  /** Gets all actions of this kind, whenever the outbox has changed. */
  onChanged?(actions: Action[]): void;
  listLanes?(action: Action): string[];
  /** It is sent before all others, and accepted when the outbox is full. */
  isUrgent?: boolean;
  /** It may take long to send. */
  isBulky?: boolean;
} & ({ toRequest(action: Action): Fields } | { send(action: Action, attempt: Attempt): void });
/** What a kind's own `send` can do. If a request is lost or refused for now, the outbox begins a new attempt. */
type Attempt = {
  hasWaited: boolean;
  /** The time since the person has typed it. */
  age: number;
  /** Aborts when the action has left the outbox, or is overdue. */
  signal: AbortSignal;
  /** The default key is that of the action. */
  ask(fields: Fields, done: Done, key?: string): void;
  /** Reports a failure that the attempt outlasts. */
  onSetback(): void;
  finish(reply: ActionReply): void;
};
/** The reply to an action, with what its kind has added. */
type ActionReply = Reply & Partial<Outcome> & { isInDoubt?: boolean; isFinal?: boolean };
/** The `problem` is empty unless the action was refused. */
type ActionResult = ActionReply & { problem: string };
/** What the outbox needs from the conversation. `recheck` fetches a chat's messages again. */
type OutboxHost = {
  ask: Store['ask'];
  createKey(): string;
  getCluster(): string;
  isLoggedIn(): boolean;
  isServed(): boolean;
  now(): number;
  onChanged(): void;
  recheck(chat: string): void;
  showNotice(text: string): void;
};
/** A file as it can be sent. */
type FileForm = { name: string; body: Blob };
/** The first form is the default, and a second one is the original. A file with a `problem` has none. */
type PreparedFile = { forms: FileForm[]; problem?: string; warning?: string };
/** A file above the message field of a `pane`, before it is sent. It has its `forms`, and the chosen `form`, once it is prepared. */
type Attachment = {
  key: string;
  pane: string;
  file: File;
  name: string;
  prepared: Promise<PreparedFile>;
  forms: FileForm[];
  form?: FileForm;
};
/** Some accounts that have reacted, and the number of `others`. */
type Reaction = { kind: string; names: string[]; others: number };
/** The file of a message. */
type Attached = { bytes: number; type: string; name: string };
/** Messages whose pictures can be paged through, and the element that scrolls them. A pane is one. */
type Gallery = { log?: { lines: { id: number }[]; about: Map<number, { file?: Attached }> }; part(id: 'log'): HTMLElement };
/** The HTTP requests to the replicas. */
type Transfer = ReturnType<typeof import('./assets/features/attachments/transfer.js').createTransfer>;
/** What is known about a line. */
type Known = {
  reactions: Reaction[];
  file?: Attached;
  original?: number;
  isBroadcast?: boolean;
  isCall?: boolean;
  /** The names after an `@` that have meant a person on call, each with that person. */
  onCall?: [string, string][];
  isEdited?: boolean;
};
/** A line. Or a note, a day or a separator: each has only some of these. */
type Item = Line &
  Partial<Known> & {
    key?: string;
    note?: string;
    day?: string;
    isNew?: boolean;
    begun?: number;
    state?: string;
    /** Says what waits in the outbox for this message. */
    waitingLabel?: string;
    error?: string;
    isOverdue?: boolean;
    isNext?: boolean;
    isMine?: boolean;
    quoted?: Line | null;
    replies?: number;
    isRoot?: boolean;
    by?: string;
    names?: string[];
    mentioned?: string[];
    isIncident?: boolean;
    isStorm?: boolean;
    /** All messages for which its row stands, if there are several. */
    ids?: number[];
    gist?: string;
    displayName?: string;
    isBot?: boolean;
    isPinned?: boolean;
    /** Set if the person has saved it for later. */
    savedLabel?: string;
    everyone?: string[];
    teams?: [string, string][];
    /** For a message from `@pager`: the titles of the incidents that it names, by id. */
    titles?: Texts;
    /** `unseen` counts the new items in it. It `isUnread` if it has any reply that the person has not looked at. */
    summary?: { root: number; names: string[]; time: number; unseen: number; isUnread: boolean };
  };

/** An event of an incident. One's own has no time from the server: it has that of the step before it, and `doneAt` by this device's clock. */
type Step = { time: number; what: string; name: string; doneAt?: number; result?: PageResult };
/** How a page to `name` ended. Every `outcome` but `accepted` is a failure. */
type PageResult = { name: string; outcome: string; reason: string };
type StepLabel = { label: string; isFailure: boolean };
/** The result of a page on a card. It `offersGuide` if the reader needs to set up a phone. */
type PageLabel = StepLabel & { result: PageResult; remedy: string; offersGuide: boolean };
/** What `incidents|ids|cards` says about an incident. It has at least one alert, and the first gives it its title. */
type Card = {
  from: string;
  triggeredAt: number;
  firing: number;
  /** The id at which it last got a new alert or a higher severity, or 0. */
  grown?: number;
  traits: string[];
  alerts: CardAlert[];
  snooze?: { by: string; until: number };
  due?: { only: string; round: string[] };
};
type CardAlert = { state: string; name: string; title: string; description: string; labels: [string, string][]; links: [string, string][] };
/** `name` is the account that is being paged, or that has acknowledged or resolved it. `pending` is one's own request without a reply. */
type Incident = {
  id: number;
  room: string;
  state: string;
  name: string;
  text: string;
  steps: Step[];
  hasAllSteps: boolean;
  pending: string;
  /** That of the last page. */
  result?: PageResult;
  /** When the acknowledgement expires, which may be `Infinity`. It is missing until it is asked for, and then 0 until it is known. */
  expiresAt?: number;
  /** The sender's own word. A higher rank is more severe. */
  severity?: { word: string; rank: number };
  /** How bad it was when this page last showed it. A command without ids acts only on incidents that have this. */
  seen?: Gravity;
  card?: Card;
};
/** How bad an incident is. All but the severity is known only with its card. */
type Gravity = { severity?: Incident['severity']; firing?: number; grown?: number };
/** How bad incidents were when the person saw them, by their ids. */
type Seen = Record<number, Gravity | undefined>;
/** The result of an answer. The incidents that were `leftOut` had worsened. */
type Outcome = { problem: string; count: number; leftOut: number[] };
/** A period in which an account is on call. `until` is `Infinity` if it has no end. */
type Shift = { name: string; from: number; until: number };
/** An absence of `name`. For planned maintenance, which is a `Shift`, `name` has planned it. */
type Absence = Shift & { id: string };
/** An `override`, a `swap` or an `absence`. Only a swap has two periods. One `isVoided` if a later absence takes some of its time. */
type ScheduleEntry = {
  id: string;
  kind: string;
  author: string;
  isOutdated: boolean;
  periods: (Shift & { replaced?: string; isVoided?: boolean })[];
};
/** What `schedule` adds to a room's shifts. Each of the `backups` is unbroken. In the times `held`, paging hours hold every page. */
type Outlook = { backups: Shift[]; absences: Absence[]; planned: Shift[]; held?: Shift[] };
/** The length of a rotation's shifts, and the start of the first, as the protocol has them. */
type Timing = { shift: string; start: string };
/** The `targets`, people and rooms, are paged after the first `after` people of a room's own order. */
type Escalation = { after: number; targets: string[] };
/** A target of an escalation that is left out now or in a later shift. `name` is its person, if it has one. */
type Skipped = { target: string; name: string; why: string };
/** A room's on-call settings as they were set, and the order and shifts that follow from them. */
type RoomSchedule = {
  names: string[];
  shift: string;
  start: string;
  escalate: string;
  ackTimeout: string;
  escalation?: Escalation;
  skipped?: Skipped[];
  takesCallers?: boolean;
  order: { name: string }[];
  orderUntil?: number;
  overrides: Shift[];
  shifts: Shift[];
  nextChange: number;
  maintenance?: { by: string; until: number };
  hours: string;
  holdsOnlyWarnings: boolean;
  hold?: { reason: string; until: number; isForWarnings: boolean };
  heartbeats: JobHeartbeat[];
  fetchedAt: number;
  outlook?: Outlook;
  entries?: ScheduleEntry[];
  reach?: import('./assets/features/phones/reach.js').Reach;
};
type WeeklyPeriod = { days: string[]; from: string; until: string };
type PagingHours = { periods: WeeklyPeriod[]; zone: string };
/** What a command asks a tab of the on-call view to show. */
type OnCallOptions = { room?: string; opensSettings?: boolean; order?: string; days?: number; lastDay?: number };
/** A tab of the on-call view. `open` and `close` are called each time it comes into view, or leaves it. */
type OnCallTab = { element: HTMLElement; open?(options: OnCallOptions): void; close?(): void; draw(): void };
type JobHeartbeat = { name: string; timeout: string; reportedAt: number; isDown: boolean };

/** An account as `people` and `whois` describe it. */
type Person = {
  name: string;
  displayName: string;
  isAdmin: boolean;
  isSuspended: boolean;
  /** It is 0 unless its notifications are paused. */
  pausedUntil: number;
  /** The hash of its picture. It is empty if there is none, and missing until that is known. */
  picture?: string;
  /** `until` is `Infinity` if it has no end. */
  status?: { text: string; until: number };
};
/** Daily quiet hours. `from` and `until` are times of day as `HH:MM` in the time zone `zone`. */
type QuietHours = { from: string; until: string; zone: string };
/** The pinned messages of a room as of the time `savedAt`, and who may set its topic. */
type RoomPins = { lines: (Line & { file?: Attached })[]; savedAt: number; topicBy: string };
/** A `pins` request without a reply, and the changes that events have reported since it was sent. */
type PinFetch = {
  room: string;
  pinned: Set<number>;
  unpinned: Set<number>;
  edited: Map<number, string>;
  files: Map<number, Attached>;
  topicBy?: string;
};
/** A valid link. `target` has the rooms of an invitation, or the account of a reset link. */
type AdminLink = { id: string; kind: string; by: string; expires: number; usesLeft: number; target: string };
/** A tab of the admin panel. `load` fetches what it shows. */
type AdminTab = { element: HTMLElement; load(): unknown; draw(): void };

type Named = { name: string };
/** Texts by their names. */
type Texts = Record<string, string>;
/** The fields of a request. */
type Fields = (string | number)[];

type Account = { op: string; name: string; secret: string; isNew: boolean; isUnsure: boolean; isKnown: boolean };
type Reply = { data: string[][]; fields?: string[]; code?: string; reason?: string; isForNow?: boolean };
type Done = (reply: Reply) => unknown;
type Flight = {
  fields: (string | number)[];
  done: Done;
  key: string;
  due?: number;
  isAct?: boolean;
  /** For a change that must not come late: when it was made, by this device's clock, and its last field if that counts from then. */
  typedAt?: number;
  duration?: string | number;
  isEntry?: boolean;
  isOnce?: boolean;
  isQuiet?: boolean;
  isPoll?: boolean;
  lost?: () => void;
  /** The log that the answer is for. */
  log?: Log;
};

/** The page, as the conversation sees it. `leave` is about this replica, `ended` about the login. */
type Shell = {
  write(line: string): void;
  changed(): void;
  leave(): void;
  learned(doors: string[]): void;
  served(): void;
  ended(why: string): void;
  tell(line: Line): void;
  key(): string;
  pusher?: Pusher;
  /** Leaves a replica that cannot reach a leader, if another address is worth a try. Returns whether it did. */
  moveOn(): boolean;
  /** Sends requests on a connection of their own, and resolves with a reply for each. */
  exchange(requests: Fields[]): Promise<Reply[]>;
  /** Whether the server has said that people cannot create accounts by themselves. */
  isSignUpClosed?: boolean;
  /** The name of the company login, if there is one. */
  provider?: string;
};
/** The browser's part of Web Push. `subscribe` takes the key of the cluster, and gives the fields of the request `push`. */
type Pusher = {
  isWanted(): boolean;
  subscribe(key: string): Promise<string[]>;
  unsubscribe(): unknown;
  storeLogin(login: WorkerLogin): void;
};

/** What the parts of the page ask of the whole. `fail` tells a problem, `showNotice` anything else, and `sent` shows the newest line. */
type Acts = {
  changed(): void;
  fail(problem: string): void;
  go(name: string, id?: number): void;
  moveToDraft(action: Action): void;
  sent(): void;
  showNotice(text: string): void;
  signOut(): void;
  showOnCall(room: string, names?: string[], timing?: Timing): unknown;
  showOnCallView(tab: string, options?: OnCallOptions): void;
  showThread(chat: string, id: number, reply?: number): void;
};
/** A slash command, which gets the text after its name. It resolves with the reason if it has failed. */
type Command = (talk: Talk, acts: Acts, typed: string) => Promise<string>;
/** What the buttons of a message do, by their names, with their values. */
type Deeds = Record<string, (item: Item, value: string) => void>;
/** A chat in a list, with its counts. */
type Counted = { name: string; unread: number };
/** A room as the request `rooms` lists it. */
type RoomInfo = { name: string; members: number; isPrivate: boolean; topic: string };

/** An element that the page has made: what is read of it is there. */
type Row = {
  firstChild: Row;
  lastChild: Row;
  children: HTMLCollectionOf<Row>;
  key?: string;
  value?: string;
  sign: string;
  ids?: number[];
  item: Item;
  getElementsByClassName(name: string): HTMLCollectionOf<Row>;
} & HTMLElement;
type Field = HTMLInputElement | HTMLTextAreaElement;
/** What a suggestion puts into its field, and its name, if that is another. */
type Choice = [text: string, name?: string, availability?: string];
/** The elements of the page by their ids. */
type Page = { [id: string]: Row; problem: Row & { timer?: number } } & {
  message: HTMLTextAreaElement;
  level: HTMLSelectElement;
  usual: HTMLSelectElement;
  manual: HTMLTemplateElement;
  more: HTMLDetailsElement;
  waitingactions: HTMLDetailsElement;
} & Record<'name' | 'password' | 'open' | 'query' | 'file' | 'facefile' | 'broadcast', HTMLInputElement> &
  Record<'open' | 'message', { oninput(event?: Event): void }> &
  Record<'in' | 'up' | 'company' | 'notify' | 'testpush' | 'asfile', HTMLButtonElement> &
  Record<'room' | 'account' | 'picture', HTMLDialogElement> &
  Record<'sign' | 'say' | 'find' | 'seek', HTMLFormElement>;

/**
 * A text, or what an element is made of. A `mark`, such as a backtick, is not seen, but copied: no letter is left out. A `width` is
 * in letters, a `value` the number of an item, and `code` what the button of a block copies.
 */
type Part =
  | string
  | {
      tag: 'a' | 'blockquote' | 'code' | 'div' | 'em' | 'li' | 'ol' | 's' | 'span' | 'strong' | 'table' | 'td' | 'th' | 'tr' | 'ul';
      look?: string;
      link?: string;
      width?: number;
      value?: number;
      title?: string;
      code?: string;
      dir?: string;
      tabIndex?: number;
      inside: Part[];
    };

/** A ticket to be revoked. */
type Ending = [name: string, hash: string];
