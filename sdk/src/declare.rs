//! The [`unit!`](crate::unit) macro, and the static tables that it builds.

use crate::context::Context;
use crate::error::Result;
use crate::manifest::Schemas;
use crate::types::Role;

/// A unit's declaration. [`unit!`](crate::unit) defines one under the name `UNIT`.
pub struct Unit {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub entities: &'static [EntityType],
}

#[doc(hidden)]
pub struct EntityType {
    pub name: &'static str,
    pub description: &'static str,
    pub state_version: u32,
    pub state: fn() -> Schemas,
    pub items: &'static [Item],
}

#[doc(hidden)]
pub struct Item {
    pub name: &'static str,
    pub description: &'static str,
    pub roles: &'static [Role],
    pub audience: &'static str,
    /// A migration's state versions, from and to.
    pub versions: Option<(u32, u32)>,
    pub kind: Kind,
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
///     entity garage(Garage) version 2 {
///         command hold for User | Manager;       // fn(&mut Garage, &mut Context, Input) -> Result<Output>
///         query find for Anyone;                 // fn(&Garage, &Context, Input) -> Result<Output>
///         watch overview for Anyone;             // a query without input; its output is a subscriber's snapshot
///         timer expire(Expire);                  // fn(&mut Garage, &mut Context, Expire) -> Result
///         message arrive(Arrive);                // the same
///         collection reservations(Reservation);
///         event held(Held);                      // `as exported` also allows the exporter; `as private` skips watchers
///         webhook full(Full);
///         migration upgrade from 1 to 2;         // fn(OldGarage, &mut Context) -> Result<Garage>
///     }
/// }
/// ```
///
/// A handler has the name of its function. The state type implements `Default`, which is the state of an entity before its first
/// write. `version` is the version of the stored state, 1 by default. Doc comments become descriptions in the API documents.
#[macro_export]
macro_rules! unit {
    (
        name = $unit:literal;
        $(
            $(#[doc = $entity_doc:literal])*
            entity $entity:ident($State:ty) $(version $version:literal)? {$(
                $(#[doc = $doc:literal])*
                $kind:ident $name:ident $(($Data:ty))? $(for $($role:ident)|+)? $(as $audience:ident)?
                    $(from $from:literal to $to:literal)?;
            )*}
        )+
    ) => {
        /// The unit's declaration, for tests.
        pub static UNIT: $crate::Unit = $crate::Unit {
            name: $unit,
            entities: &[$($crate::internal::EntityType {
                name: stringify!($entity),
                description: concat!($($entity_doc, "\n",)*),
                state_version: [$($version,)? 1][0],
                state: $crate::internal::describe_state::<$State>,
                items: &[$($crate::internal::Item {
                    name: stringify!($name),
                    description: concat!($($doc, "\n",)*),
                    roles: &[$($($crate::Role::$role),+)?],
                    audience: [$(stringify!($audience),)? "watchers"][0],
                    versions: [$(Some(($from, $to)),)? None][0],
                    kind: $crate::__kind!($kind $name $State $(, $Data)?),
                },)*],
            },)+],
        };

        $($($crate::__implement!($kind $entity $name $($Data)?);)*)+

        $crate::__exports!(UNIT);
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __kind {
    (@handler $kind:literal $run:ident $describe:ident $name:ident $State:ty) => {
        $crate::internal::Kind {
            name: $kind,
            run: Some(|context| $crate::internal::$run::<$State, _, _>(context, $name)),
            schemas: || $crate::internal::$describe($name),
        }
    };
    (@task $kind:literal $name:ident $State:ty, $Data:ty) => {
        $crate::internal::Kind {
            name: $kind,
            run: Some(|context| $crate::internal::task::<$State, $Data>(context, $name)),
            schemas: $crate::internal::describe_state::<$Data>,
        }
    };
    (@data $kind:literal $describe:ident $Data:ty) => {
        $crate::internal::Kind {
            name: $kind,
            run: None,
            schemas: $crate::internal::$describe::<$Data>,
        }
    };
    (command $name:ident $State:ty) => { $crate::__kind!(@handler "command" command describe_command $name $State) };
    (query $name:ident $State:ty) => { $crate::__kind!(@handler "query" query describe_query $name $State) };
    (watch $name:ident $State:ty) => { $crate::__kind!(@handler "watch" query describe_query $name $State) };
    (timer $name:ident $State:ty, $Data:ty) => { $crate::__kind!(@task "timer" $name $State, $Data) };
    (message $name:ident $State:ty, $Data:ty) => { $crate::__kind!(@task "message" $name $State, $Data) };
    (collection $name:ident $State:ty, $Data:ty) => { $crate::__kind!(@data "collection" describe_state $Data) };
    (event $name:ident $State:ty, $Data:ty) => { $crate::__kind!(@data "event" describe_data $Data) };
    (webhook $name:ident $State:ty, $Data:ty) => { $crate::__kind!(@data "webhook" describe_data $Data) };
    (migration $name:ident $State:ty) => {
        $crate::internal::Kind {
            name: "migration",
            run: Some(|context| $crate::internal::migration(context, $name)),
            schemas: Vec::new,
        }
    };
    ($kind:ident $name:ident $($rest:tt)*) => {
        compile_error!(concat!(
            "`", stringify!($kind), " ", stringify!($name), "`: write `command`, `query`, `watch` or `migration` with a name, ",
            "or `timer`, `message`, `collection`, `event` or `webhook` with a name and a type in parentheses"
        ))
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! __implement {
    (@named $Trait:ident $CONSTANT:ident $name:ident $Data:ty) => {
        impl $crate::$Trait for $Data {
            const $CONSTANT: &'static str = stringify!($name);
        }
    };
    (event $entity:ident $name:ident $Data:ty) => { $crate::__implement!(@named Event NAME $name $Data); };
    (timer $entity:ident $name:ident $Data:ty) => { $crate::__implement!(@named Timer NAME $name $Data); };
    (webhook $entity:ident $name:ident $Data:ty) => { $crate::__implement!(@named Webhook NAME $name $Data); };
    (collection $entity:ident $name:ident $Data:ty) => { $crate::__implement!(@named Row COLLECTION $name $Data); };
    (message $entity:ident $name:ident $Data:ty) => {
        impl $crate::Message for $Data {
            const ENTITY: &'static str = stringify!($entity);
            const NAME: &'static str = stringify!($name);
        }
    };
    ($($other:tt)*) => {};
}
