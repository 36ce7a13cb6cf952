// The inputs that the handlers of two versions both understand. During a rollout, either handler may get a call, and an
// earlier handler that ignored a filter or a `dryRun` would give a wrong result instead of an error.

/**
 * Narrows an input to what all earlier handlers take. `Olds` lists their inputs, with `never` for a handler without one.
 *
 * Each is compared with the original input, because narrowing a narrowed type would double the compiler's work with each
 * version. The members of a union are narrowed one by one, so that their number does not multiply.
 */
export type TakenByAll<New, Olds, Member = New> = Olds extends []
  ? New
  : Member extends unknown
    ? Limits<Member, Olds, New> extends infer Narrowed
      ? unknown extends Narrowed
        ? Member
        : Narrowed
      : never
    : never;

type Limits<Member, Olds, New> = Olds extends [infer Old, ...infer Rest]
  ? Limit<Member, Old, New> & Limits<Member, Rest, New>
  : unknown;

/** It is `unknown` if the earlier handler takes all that the new one does. */
type Limit<Member, Old, New> = [Old] extends [never]
  ? WithoutInput<Member>
  : unknown extends Old
    ? unknown
    : unknown extends Member
      ? Old
      : IsSame<New, Old> extends true
        ? unknown
        : EachMember<Member, Old, New>;

/** What is left of `New` if an earlier handler lacks it. It stays a `New`, so that it fits the versions that have it. */
type WithoutInput<New> = unknown extends New
  ? Refused<Ignored> | undefined
  : [New] extends [undefined]
    ? New
    : (Refused<Ignored> & New) | (undefined extends New ? undefined : never);

/** The values that fit both `New` and `Old`, and have no field, at any depth, that only `New` declares. */
type CommonInput<New, Old> = unknown extends Old
  ? New
  : unknown extends New
    ? Old
    : IsSame<New, Old> extends true
      ? New
      : EachMember<New, Old, New>;

/** Unlike `extends`, this comparison sees `readonly` and optional fields. */
export type IsSame<One, Other> =
  (<Any>() => Any extends One ? 1 : 0) extends <Any>() => Any extends Other ? 1 : 0 ? true : false;

/** No value has this type. The compiler prints its argument, where `never` or an alias would explain nothing. */
type Refused<Why extends string> = { readonly [Key in Why]: never };

type Ignored =
  "an earlier version would ignore this input: let its handler take it, or use a new name";

/** The values that have no fields of an application. */
type Leaf =
  | string
  | number
  | bigint
  | boolean
  | symbol
  | null
  | undefined
  | Date
  | RegExp
  | ArrayBuffer
  | ArrayBufferView
  | Method;

type Method = (...parameters: never) => unknown;

type Collection = readonly unknown[] | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>;

/** Compares each member of the new union with those members of the old union that a value of it could be. */
type EachMember<New, Old, AllNew> = New extends Leaf
  ? New & Old
  : EachPair<New, Overlapping<New, Old>, FieldsBeside<New, Overlapping<New, AllNew>>>;

/** Leaves out the members of a union that a field such as `kind` keeps apart from `One`. */
type Overlapping<One, Union> = Union extends unknown
  ? [One & Union] extends [never]
    ? never
    : Union
  : never;

type EachPair<New, Old, Beside extends PropertyKey> = Old extends Leaf
  ? New & Old
  : IsSame<Old, object> extends true
    ? New
    : [Extract<New | Old, Collection>] extends [never]
      ? NewFields<New, Old> &
          OldFields<Old, Covered<New, Old>> &
          Without<Exclude<Beside, keyof Old>>
      : CommonItems<New, Old>;

/** The result is read-only if both versions accept that. */
type CommonItems<New, Old> = [New, Old] extends [
  readonly (infer Item)[],
  readonly (infer OldItem)[],
]
  ? [readonly Item[], readonly OldItem[]] extends [New, Old]
    ? readonly CommonInput<Item, OldItem>[]
    : [Item[], OldItem[]] extends [New, Old]
      ? CommonInput<Item, OldItem>[]
      : New & Old & CommonPlaces<New, Old, Item, OldItem>
  : [New, Old] extends [
        ReadonlyMap<infer Key, infer Item>,
        ReadonlyMap<infer OldKey, infer OldItem>,
      ]
    ? "set" extends keyof New | keyof Old
      ? Map<CommonInput<Key, OldKey>, CommonInput<Item, OldItem>>
      : ReadonlyMap<CommonInput<Key, OldKey>, CommonInput<Item, OldItem>>
    : [New, Old] extends [ReadonlySet<infer Item>, ReadonlySet<infer OldItem>]
      ? "add" extends keyof New | keyof Old
        ? Set<CommonInput<Item, OldItem>>
        : ReadonlySet<CommonInput<Item, OldItem>>
      : New & Old;

/** The places of tuples are mapped as fields, because the compiler would expand a recursive tuple without end. */
type CommonPlaces<New, Old, Item, OldItem> = {
  readonly [At in (keyof New | keyof Old) & `${number}`]?: CommonInput<
    At extends keyof New ? New[At] : Item,
    At extends keyof Old ? Old[At] : OldItem
  >;
};

/** This is a conditional type so that the errors of the compiler list the fields. */
type NewFields<New, Old> = New extends unknown
  ? {
      [Key in keyof New]: Key extends keyof Old
        ? CommonInput<New[Key], Old[Key]>
        : Key extends FieldName<New, Key>
          ? WithoutInput<Required<New>[Key]>
          : New[Key];
    }
  : never;

/** What only the earlier version has or requires. */
type OldFields<Old, Known> = [keyof Old] extends [Known]
  ? unknown
  : { [Key in keyof Old as Exclude<Key, Known>]: Old[Key] };

/** The keys of which {@link NewFields} demands all that the earlier version does. */
type Covered<New, Old> = keyof {
  [Key in keyof New as IsOptional<New, Key> extends true
    ? IsOptional<Old, Key> extends true
      ? FieldName<New, Key>
      : never
    : Key]: true;
};

type IsOptional<Input, Key> =
  Record<never, never> extends Pick<Input, Key & keyof Input> ? true : false;

/** Leaves out brands and methods, which are no data, and index signatures, which also cover the known fields. */
type FieldName<Input, Key extends keyof Input> = Key extends symbol
  ? never
  : Record<never, never> extends Record<Key, true>
    ? never
    : IsSame<Input[Key], Extract<Input[Key], Method>> extends true
      ? unknown extends Input[Key]
        ? Key
        : never
      : Key;

/** A value of `{ from } | { from, who }` fits the first member even if it has `who`, so that member must refuse it too. */
type FieldsBeside<Member, Other> = Other extends Leaf | Collection
  ? never
  : FieldName<Other, Exclude<keyof Other, keyof Member>>;

type Without<Keys extends PropertyKey> = [Keys] extends [never]
  ? unknown
  : { readonly [Key in Keys]?: Refused<Ignored> | undefined };
