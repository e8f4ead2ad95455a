//! Declares a domain's commands and queries as enums over the clients' request structs.

/// A client's request struct that is one variant of a domain's command or query.
pub trait ClientMessage {
    /// The domain's command or query type.
    type Wrapper;

    /// Wraps the request in its variant.
    fn wrapped(self) -> Self::Wrapper;
}

/// Declares a domain's command enum, with one variant per request struct. The variant names are stored.
macro_rules! commands {
    ($(#[$doc:meta])* $Commands:ident {
        $($(#[$about:meta])* $Name:ident $(($Request:ty))? $({$($nothing:tt)*})?,)*
    }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented by its type")]
        pub enum $Commands {
            $($(#[$about])* $Name $(($Request))? $({$($nothing)*})?,)*
        }

        $($(impl $crate::common::requests::ClientMessage for $Request {
            type Wrapper = $Commands;

            fn wrapped(self) -> $Commands {
                $Commands::$Name(self)
            }
        })?)*
    };
}

pub(crate) use commands;

/// Declares a domain's `QueryKind`: one variant per request struct of clients, and after the `;` the queries that only gateways
/// send. The domain must have a `Query` that converts from it.
macro_rules! queries {
    ($($Name:ident($Request:ty),)* ; $($(#[$doc:meta])* $Other:ident { $($field:tt)* },)*) => {
        /// The kind of a query, with its parameters.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented by its type")]
        pub enum QueryKind {
            $($Name($Request),)*
            $($(#[$doc])* $Other { $($field)* },)*
        }

        $(impl $crate::common::requests::ClientMessage for $Request {
            type Wrapper = Query;

            fn wrapped(self) -> Query {
                QueryKind::$Name(self).into()
            }
        })*
    };
}

pub(crate) use queries;
