//! The [`unit!`](crate::unit) macro, and the static tables that it builds.

use crate::context::{Call, Context};
use crate::error::Result;
use crate::host::Host;
use crate::manifest::Schemas;
use crate::types::Role;

/// A unit's declaration. [`unit!`](crate::unit) defines one under the name `UNIT`.
pub struct Unit {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub entities: &'static [EntityType],
    #[doc(hidden)]
    pub roles: &'static [&'static str],
    #[doc(hidden)]
    pub init: Option<fn()>,
}

impl Unit {
    pub(crate) fn run(&self, host: &dyn Host, entity: usize, item: usize) -> Result {
        let (call, entity) = (Call::new(host), &self.entities[entity]);
        // The numbers after the items' own select their decoders, and then the state's.
        let run = match item.checked_sub(entity.items.len()) {
            None => entity.items[item].kind.run,
            Some(at) => entity
                .items
                .get(at)
                .map_or(Some(entity.decode), |one| one.decode),
        };
        if let Some(run) = run {
            run(&mut Context::new(&call, entity.name))?;
        }
        call.rejection.into_inner().map_or(Ok(()), Err)
    }
}

pub(crate) const OWNER: &str = "Owner";

/// `unit!` puts these names and the unit's own roles on one type, so that the compiler reports a misspelt role.
#[doc(hidden)]
#[expect(non_upper_case_globals, reason = "written like the variants of `Role`")]
pub trait StandardRoles {
    const Anyone: &'static str = Role::Anyone.name();
    const User: &'static str = Role::User.name();
    const Owner: &'static str = OWNER;
    const Bidder: &'static str = Role::Bidder.name();
    const Buyer: &'static str = Role::Buyer.name();
    const Host: &'static str = Role::Host.name();
    const Manager: &'static str = Role::Manager.name();
    const Admin: &'static str = Role::Admin.name();
    const Cashier: &'static str = Role::Cashier.name();
    const Steward: &'static str = Role::Steward.name();
}

#[doc(hidden)]
pub struct EntityType {
    pub name: &'static str,
    pub description: &'static str,
    pub state_version: u32,
    pub is_grouped: bool,
    pub state: fn() -> Schemas,
    pub decode: fn(&mut Context<'_>) -> Result,
    pub items: &'static [Item],
}

#[doc(hidden)]
pub struct Item {
    pub name: &'static str,
    pub description: &'static str,
    pub roles: &'static [&'static str],
    pub audience: &'static str,
    /// A migration's state versions, from and to.
    pub versions: Option<(u32, u32)>,
    pub collection: Option<&'static str>,
    /// The names after `on`.
    pub targets: &'static [&'static str],
    /// An index's fields, each as a path.
    pub fields: &'static [&'static [&'static str]],
    pub kind: Kind,
    /// Reads a collection's row or a timer's input.
    pub decode: Option<fn(&mut Context<'_>) -> Result>,
}

impl Item {
    pub(crate) fn paths(&self) -> impl Iterator<Item = String> {
        self.fields
            .iter()
            .map(|path| path.join(".").replace("r#", ""))
    }
}

#[doc(hidden)]
pub struct Kind {
    pub name: &'static str,
    pub run: Option<fn(&mut Context<'_>) -> Result>,
    pub schemas: fn() -> Schemas,
}

/// Declares the unit: its name, its entity types, and their handlers and data types. Use it once in a crate.
///
/// ```text
/// unit! {
///     name = "parking";
///     role attendant = ATTENDANT;                // for `for attendant`; the constant is optional
///     init warm_up;                              // fn(); runs once, and each call starts from its memory
///     entity garage(Garage) version 2 as grouped {
///         command hold for User | Manager;       // fn(&mut Garage, &mut Context, Input) -> Result<Output>
///         query find for Anyone;                 // fn(&Garage, &Context, Input) -> Result<Output>
///         watch overview for Anyone;             // a query without input; its output is a subscriber's snapshot
///         timer expire(Expire);                  // fn(&mut Garage, &mut Context, Expire) -> Result
///         message arrive(Arrive);                // the same
///         collection reservations(Reservation);
///         event held(Held);                      // `as exported` also allows the exporter; `as private` skips watchers
///         webhook full(Full);
///         migration upgrade from 1 to 2;         // fn(OldGarage, &mut Context) -> Result<Garage>
///         migration merge on archive, reservations from 2 to 1; // the same, if it calls `convert_rows` for these
///         row_migration widen on reservations from 1 to 2;      // fn(&str, OldRow) -> Result<Reservation>
///
///         collection archive(Reservation) = ARCHIVE;            // a `Collection`, for a row type that is used twice
///         index by_end(Reservation) by floor, ends_at = BY_END; // an `Index`, for handlers
///         index mine on archive by driver for User as own;      // for clients, over all garages
///         index by_city by address.city for Anyone;             // the same, on the state
///         listing all for Manager;
///
///         request quote(Stay) -> Price;          // fn(&mut Garage, &mut Context, Stay) -> Result<Price>
///         service payments(Charge) -> Receipt;
///         reply paid(Paying, Receipt);           // fn(&mut Garage, &mut Context, Paying, Answer<Receipt>) -> Result
///     }
/// }
/// ```
///
/// A handler has the name of its function, unless `= path` at the end names another: `query get for User = garage::get;`.
/// The state type implements `Default`, which is the state of an entity before its first
/// write. `version` is the version of the stored state, 1 by default. Doc comments become descriptions in the API documents.
#[macro_export]
macro_rules! unit {
    (
        name = $unit:literal;
        $(role $own:ident $(= $OWN:ident)?;)*
        $(init $init:path;)?
        $(
            $(#[doc = $entity_doc:literal])*
            entity $entity:ident($State:ty) $(version $version:literal)? $(as $grouped:ident)? {$(
                $(#[doc = $doc:literal])*
                $kind:ident $name:ident $(($($Data:ty),+))? $(on $($collection:ident),+)? $(by $($($field:ident).+),+)?
                    $(for $($role:ident)|+)? $(as $audience:ident)? $(from $from:literal to $to:literal)?
                    $(-> $Output:ty)? $(= $($target:ident)::+)?;
            )*}
        )+
    ) => {
        /// The unit's declaration, for tests.
        pub static UNIT: $crate::Unit = {
            #[allow(unused_imports, reason = "not every unit needs the import")]
            use $crate::internal::StandardRoles as _;
            #[allow(dead_code, reason = "a unit need not use it")]
            struct __Roles;
            impl $crate::internal::StandardRoles for __Roles {}
            #[allow(dead_code, non_upper_case_globals, reason = "optional, and named as declared")]
            impl __Roles {
                $(const $own: &'static str = stringify!($own);)*
            }
            $crate::Unit {
                name: $unit,
                roles: &[$(stringify!($own)),*],
                init: [$(Some($init as fn()),)? None][0],
                entities: &[$($crate::internal::EntityType {
                    name: stringify!($entity),
                    description: concat!($($entity_doc, "\n",)*),
                    state_version: [$($version,)? 1][0],
                    is_grouped: !stringify!($($grouped)?).is_empty(),
                    state: $crate::internal::describe_state::<$State>,
                    decode: $crate::internal::decode::<$State>,
                    items: &[$($crate::internal::Item {
                        name: stringify!($name),
                        description: concat!($($doc, "\n",)*),
                        roles: &[$($(__Roles::$role),+)?],
                        audience: [$(stringify!($audience),)? "watchers"][0],
                        versions: [$(Some(($from, $to)),)? None][0],
                        collection: $crate::__collection!($kind [$($($collection)+)?] $($($Data),+)?),
                        targets: &[$($(stringify!($collection)),+)?],
                        fields: &[$($(&[$(stringify!($field)),+]),+)?],
                        kind: $crate::__kind!($kind $name [$($($target)::+)?] $State $($(, $Data)+)? $(, $Output)?),
                        decode: $crate::__decoder!($kind $($($Data),+)?),
                    },)*],
                },)+],
            }
        };

        $($(pub(crate) const $OWN: $crate::declared::OwnRole = $crate::declared::OwnRole(stringify!($own));)?)*
        $(
            $crate::__implement!(@entity $entity [$($grouped)?] $State);
            $($crate::__implement!($kind $entity $name [$($($target)::+)?] $($($Data),+)? $(, $Output)?);)*
        )+

        $crate::__exports!(UNIT);
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __collection {
    (migration $($rest:tt)*) => {
        None
    };
    ($kind:ident [$first:ident $($more:ident)+] $($rest:tt)*) => {
        compile_error!("only a `migration` can be on several collections")
    };
    ($kind:ident [$collection:ident] $($rest:tt)*) => {
        Some(stringify!($collection))
    };
    (index [] $Row:ty) => {
        Some(<$Row as $crate::Row>::COLLECTION)
    };
    ($($other:tt)*) => {
        None
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __decoder {
    (collection $Data:ty) => {
        Some($crate::internal::decode::<$Data>)
    };
    (timer $Data:ty) => {
        Some($crate::internal::decode::<$Data>)
    };
    ($($other:tt)*) => {
        None
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __kind {
    (@new $kind:literal, $run:expr, $schemas:expr) => {
        $crate::internal::Kind { name: $kind, run: $run, schemas: $schemas }
    };
    (@handler $kind:literal $run:ident $describe:ident $handler:path, $($Type:ty),+) => {
        $crate::__kind!(@new $kind, Some(|context| $crate::internal::$run::<$($Type),+>(context, $handler)),
            || $crate::internal::$describe::<$($Type),+>($handler))
    };
    (@task $kind:literal $run:ident $handler:path, $State:ty, $Data:ty $(, $Output:ty)?) => {
        $crate::__kind!(@new $kind, Some(|context| $crate::internal::$run::<$State, $Data $(, $Output)?>(context, $handler)),
            $crate::internal::describe_state::<$Data>)
    };
    (@data $kind:literal $describe:ident $($Data:ty),+) => {
        $crate::__kind!(@new $kind, None, $crate::internal::$describe::<$($Data),+>)
    };
    (collection $name:ident [$($CONSTANT:ident)?] $S:ty, $D:ty) => { $crate::__kind!(@data "collection" describe_state $D) };
    (event $name:ident [] $S:ty, $D:ty) => { $crate::__kind!(@data "event" describe_data $D) };
    (webhook $name:ident [] $S:ty, $D:ty) => { $crate::__kind!(@data "webhook" describe_data $D) };
    (service $name:ident [] $S:ty, $I:ty, $O:ty) => { $crate::__kind!(@data "service" describe_service $I, $O) };
    (index $name:ident [$($CONSTANT:ident)?] $S:ty, $D:ty) => { $crate::__kind!(@new "index", None, Vec::new) };
    (index $name:ident [] $S:ty) => { $crate::__kind!(@new "index", None, Vec::new) };
    (listing $name:ident [] $S:ty) => { $crate::__kind!(@new "listing", None, Vec::new) };
    ($kind:ident $name:ident [] $($rest:tt)*) => { $crate::__kind!($kind $name [$name] $($rest)*) };
    (command $name:ident [$f:path] $S:ty) => { $crate::__kind!(@handler "command" command describe_command $f, $S, _, _) };
    (query $name:ident [$f:path] $S:ty) => { $crate::__kind!(@handler "query" query describe_query $f, $S, _, _) };
    (watch $name:ident [$f:path] $S:ty) => { $crate::__kind!(@handler "watch" query describe_query $f, $S, _, _) };
    (request $name:ident [$f:path] $S:ty, $I:ty, $O:ty) => { $crate::__kind!(@handler "request" command describe_command $f, $S, $I, $O) };
    (timer $name:ident [$f:path] $S:ty, $D:ty) => { $crate::__kind!(@task "timer" task $f, $S, $D) };
    (message $name:ident [$f:path] $S:ty, $D:ty) => { $crate::__kind!(@task "message" task $f, $S, $D) };
    (reply $name:ident [$f:path] $S:ty, $D:ty, $O:ty) => { $crate::__kind!(@task "reply" reply $f, $S, $D, $O) };
    (migration $name:ident [$f:path] $S:ty) => {
        $crate::__kind!(@new "migration", Some(|context| $crate::internal::migration(context, $f)), Vec::new)
    };
    (row_migration $name:ident [$f:path] $S:ty) => {
        $crate::__kind!(@new "row_migration", Some(|context| $crate::internal::row_migration(context, $f)), Vec::new)
    };
    ($kind:ident $name:ident $($rest:tt)*) => {
        compile_error!(concat!(
            "`", stringify!($kind), " ", stringify!($name), "`: write one of these:\n",
            "  command, query, watch, listing, migration or row_migration NAME\n",
            "  timer, message, collection, event or webhook NAME(Type)\n",
            "  request or service NAME(Input) -> Output\n",
            "  reply NAME(Note, Output)\n",
            "  index NAME(Row) by FIELDS = CONSTANT, or index NAME by FIELDS for ROLES"
        ))
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __implement {
    (@entity $entity:ident [grouped] $State:ty) => { $crate::__implement!(@named $crate::declared::Member, $State, ENTITY $entity); };
    (@entity $entity:ident [$other:ident] $State:ty) => { compile_error!("an entity type can only be declared `as grouped`"); };
    (@named $Trait:path, $Data:ty $(, $CONSTANT:ident $name:ident)+ $(; $Output:ty)?) => {
        impl $Trait for $Data {
            $(const $CONSTANT: &'static str = stringify!($name);)+
            $(type Output = $Output;)?
        }
    };
    (@constant $Type:ident $name:ident $CONSTANT:ident $Row:ty) => {
        #[allow(private_interfaces, reason = "a unit's types may be private")]
        pub(crate) const $CONSTANT: $crate::scans::$Type<$Row> = $crate::scans::$Type::new(stringify!($name));
    };
    (event $entity:ident $name:ident $f:tt $D:ty) => { $crate::__implement!(@named $crate::Event, $D, NAME $name); };
    (timer $entity:ident $name:ident $f:tt $D:ty) => { $crate::__implement!(@named $crate::Timer, $D, NAME $name); };
    (webhook $entity:ident $name:ident $f:tt $D:ty) => { $crate::__implement!(@named $crate::Webhook, $D, NAME $name); };
    (message $entity:ident $name:ident $f:tt $D:ty) => { $crate::__implement!(@named $crate::Message, $D, ENTITY $entity, NAME $name); };
    (collection $entity:ident $name:ident [] $D:ty) => { $crate::__implement!(@named $crate::Row, $D, COLLECTION $name); };
    (collection $entity:ident $name:ident [$C:ident] $D:ty) => { $crate::__implement!(@constant Collection $name $C $D); };
    (index $entity:ident $name:ident [$C:ident] $D:ty) => { $crate::__implement!(@constant Index $name $C $D); };
    (request $entity:ident $name:ident $f:tt $I:ty, $O:ty) => {
        $crate::__implement!(@named $crate::answers::Request, $I, ENTITY $entity, NAME $name; $O);
    };
    (service $entity:ident $name:ident $f:tt $I:ty, $O:ty) => { $crate::__implement!(@named $crate::answers::Service, $I, NAME $name; $O); };
    (reply $entity:ident $name:ident $f:tt $D:ty, $O:ty) => { $crate::__implement!(@named $crate::answers::Note, $D, NAME $name; $O); };
    ($($other:tt)*) => {};
}
