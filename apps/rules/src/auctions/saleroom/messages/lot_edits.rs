//! Edits that change only the named fields of lots.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::percent::FinePercent;
use super::tax::{MarginGoods, TaxDebtor, TaxRate};
use super::terms::{Closing, NewLot, PremiumTier, TaxRule};
use crate::common::named::is_default;
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::Money;

/// Add lots, or change the named fields of lots. If one lot is invalid, none is applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditLots {
    /// The ID of the sale.
    pub sale_id: Uuid,
    /// At most 100 lots.
    pub lots: Vec<LotEdit>,
    /// Only report the changes, and each lot's error.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run: bool,
    /// Confirms changes to lots that have bids. Without it, such a change is rejected with `confirmation_needed`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub confirm: bool,
}

macro_rules! lot_fields {
    (
        required { $($(#[doc = $needed_about:literal])* $needed:ident: $Needed:ty = $NeededField:ident,)* }
        optional { $($(#[doc = $about:literal])* $field:ident in $($place:ident).+: $Value:ty = $Field:ident,)* }
    ) => {
        /// Changes to one lot. Omitted fields keep their values. A new lot needs `title` and `start`.
        #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct LotEdit {
            /// The number that the catalogue prints. It matches a lot regardless of case, spaces and leading zeros.
            pub label: String,
            $(
                $(#[doc = $needed_about])*
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $needed: Option<$Needed>,
            )*
            $(
                $(#[doc = $about])*
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $field: Option<$Value>,
            )*
            /// For a new lot: the label of the lot that it follows.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub after: Option<String>,
            /// The optional fields to remove.
            #[serde(default, skip_serializing_if = "Vec::is_empty")]
            pub clear: Vec<LotField>,
        }

        /// A field of a lot.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "snake_case")]
        pub enum LotField {
            $($(#[doc = $needed_about])* $NeededField,)*
            $($(#[doc = $about])* $Field,)*
        }

        impl LotField {
            /// Every field, in the order of declaration.
            pub const ALL: &[Self] = &[$(Self::$NeededField,)* $(Self::$Field,)*];

            /// The field's name in [`LotEdit`].
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$NeededField => stringify!($needed),)*
                    $(Self::$Field => stringify!($field),)*
                }
            }

            /// Whether [`LotEdit::clear`] may name the field.
            #[must_use]
            pub const fn is_optional(self) -> bool {
                !matches!(self, $(Self::$NeededField)|*)
            }

            /// The fields in which two catalogue entries differ.
            #[must_use]
            pub fn differences(one: &NewLot, other: &NewLot) -> Vec<Self> {
                let all = [
                    $((Self::$NeededField, one.$needed != other.$needed),)*
                    $((Self::$Field, one.$($place).+ != other.$($place).+),)*
                ];
                let different = all.into_iter().filter(|(_, differs)| *differs);
                different.map(|(field, _)| field).collect()
            }
        }

        impl LotEdit {
            /// A catalogue entry after this edit.
            #[must_use]
            pub fn applied_to(&self, mut lot: NewLot) -> NewLot {
                $(if let Some(value) = &self.$needed {
                    lot.$needed.clone_from(value);
                })*
                $(if self.$field.is_some() || self.clear.contains(&LotField::$Field) {
                    lot.$($place).+.clone_from(&self.$field);
                })*
                lot
            }
        }
    };
}

lot_fields! {
    required {
        /// The lot's title.
        title: String = Title,
        /// The IDs of uploaded pictures, main picture first.
        pictures: Vec<String> = Pictures,
        /// The lowest acceptable first bid.
        start: Money = Start,
        /// Whether the lot is timed, silent or live.
        closing: Closing = Closing,
    }
    optional {
        /// The lot's description.
        description in description: String = Description,
        /// The condition report.
        condition in condition: String = Condition,
        /// The category for searches across all sales.
        category in category: String = Category,
        /// The lot's section in this catalogue.
        section in section: String = Section,
        /// The low estimate.
        estimate_low in estimate_low: Money = EstimateLow,
        /// The high estimate.
        estimate_high in estimate_high: Money = EstimateHigh,
        /// The lowest price at which the lot is sold. After the first bid, it can only be lowered or removed.
        reserve in reserve: Money = Reserve,
        /// The user who gets the proceeds.
        seller in seller: UserId = Seller,
        /// The consignor's code. A new code adds a consignor.
        consignor in consignor: String = Consignor,
        /// The cost of shipping.
        shipping in shipping: Money = Shipping,
        /// The lot's buyer's premium.
        premium in premium: Vec<PremiumTier> = Premium,
        /// The lot's fixed fee.
        fee in fee: Money = Fee,
        /// The lot's tax rate.
        tax in tax: FinePercent = Tax,
        /// The lot's tax rule.
        tax_rule in tax_rule: TaxRule = TaxRule,
        /// The tax on the hammer price.
        hammer_tax in taxes.hammer: TaxRate = HammerTax,
        /// The tax on premium, fee and shipping.
        premium_tax in taxes.premium: TaxRate = PremiumTax,
        /// The tax on the commission.
        commission_tax in taxes.commission: TaxRate = CommissionTax,
        /// The party that remits the tax on the hammer price.
        hammer_owed_by in taxes.hammer_owed_by: TaxDebtor = HammerOwedBy,
        /// The margin scheme that invoices name.
        margin_goods in taxes.margin_goods: MarginGoods = MarginGoods,
        /// The lot's end. After the first bid, it can only be moved later.
        ends_at in ends_at: Moment = EndsAt,
        /// The ring of a live lot.
        ring in ring: u32 = Ring,
    }
}

/// The changes that an edit made, or would make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotsEdited {
    /// One entry for each lot of the request, in its order.
    pub lots: Vec<LotChange>,
}

/// The change to one lot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LotChange {
    /// The label as the catalogue has it.
    pub label: String,
    /// The lot's number in the sale. Absent for a new lot in a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lot: Option<u32>,
    /// Whether the lot is added.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_new: bool,
    /// The fields that change in an existing lot.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<LotField>,
    /// Whether the lot has bids, so that a change needs `confirm`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_bids: bool,
    /// The title before the edit, if the edit changes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_title: Option<String>,
    /// In a dry run: the reason why the lot would be rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}
