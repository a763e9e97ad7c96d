// The verbs of one collection, as typed requests.

import type { AnswerOf, Channel, Only, ReadOptions, RequestOf, Verb } from "./channel.js";
import type { WriteOptions } from "./copies.js";
import { parted, type Snake, snake } from "./names.js";
import type { CallOptions, Position } from "./settings.js";
import type { Effect, Request } from "./transport.js";
import { checkId, type Keyed, type Parameters, wireParameters } from "./values.js";

/** Options in camelCase, all of which a verb has. */
type Fitting<Options, V extends Verb> = Options &
  ([Exclude<keyof Snake<Omit<Options, keyof WriteOptions>>, keyof RequestOf<V>>] extends [never]
    ? unknown
    : { unknownToThePath: Exclude<keyof Snake<Options>, keyof RequestOf<V>> });

type Common = WriteOptions & Keyed & { parameters?: Parameters | undefined };

export class Remote {
  constructor(
    readonly channel: Channel,
    readonly name: string,
  ) {}

  /** Sends `fields` as they are, and `options` with their keys in snake_case. */
  async send<V extends Verb, Fields extends object, Options extends Common>(
    verb: V,
    effect: Effect,
    fields: Only<Fields, RequestOf<V>>,
    options: Fitting<Options, V>,
  ): Promise<AnswerOf<V>> {
    const { onPositions, ...rest } = options as Common;
    const answer: unknown = await this.channel.send(...this.request(verb, effect, fields, rest));
    onPositions?.((answer as { positions: Position[] }).positions);
    return answer as AnswerOf<V>;
  }

  /** Like `send`, with the connection's consistency and session. */
  read<V extends Verb, Fields extends object, Options extends Common & ReadOptions>(
    verb: V,
    fields: Only<Fields, RequestOf<V>>,
    options: Fitting<Options, V>,
  ): Promise<AnswerOf<V>> {
    const all = { ...fields, ...this.channel.freshness(options) };
    const [request, call] = this.request(verb, "read", all, options);
    return this.channel.send(request, call) as Promise<AnswerOf<V>>;
  }

  request(verb: Verb, effect: Effect, fields: object, options: Common): [Request, CallOptions] {
    const [call, { parameters, ...rest }] = parted(options);
    if (rest.key !== undefined) checkId(rest.key, "key");
    const body = { ...snake(rest), parameters: wireParameters(parameters), ...fields };
    const isLong = verb === "flush" || verb === "export";
    return [
      { method: "POST", path: this.channel.path(this.name, verb), body, effect, isLong },
      call,
    ];
  }
}
