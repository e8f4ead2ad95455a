//! The cases that the sequences must reach, and the planted bugs that they must find.

macro_rules! enum_with_all {
    ($(#[$doc:meta])* $Name:ident { $($Variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $Name { $($Variant,)* }

        impl $Name {
            pub(crate) const ALL: &[Self] = &[$(Self::$Variant,)*];
        }
    };
}

enum_with_all! {
    /// The situations that are counted.
    Case {
        ActionApplied,
        ActionRejected,
        TiedMaximums,
        TieOnSilentLot,
        BidOverLimit,
        LeaderStoppedByLimit,
        LimitSetBelowUsedAmount,
        MaximumRaised,
        MaximumLowered,
        PriceRaisedToReserve,
        PriceFell,
        RunnerUpTakesLead,
        LosingBidCappedAtLimit,
        LotWithLeaderWithdrawn,
        SoldLotWithdrawn,
        WithdrawalOfInvoicedLot,
        LotReleasedAfterEndTime,
        LotHeldBackForAWeek,
        LotAdded,
        SoftCloseExtension,
        ExtendedAfterLateTimer,
        OnlyEndCheckTimerLate,
        LateTimerExtensionsExhausted,
        LotSold,
        UnsoldBelowReserve,
        SaleEnded,
        MaximumSecrecyChecked,
    }
}

enum_with_all! {
    /// The bugs that can be planted in the model.
    PlantedBug {
        LaterBidWinsTie,
        LeadersIgnoreTheirLimit,
        LimitIgnoresWonLots,
        PriceNotRaisedToReserve,
        PricesNeverFall,
        LosingBidNotCapped,
        LateThresholdTooLow,
    }
}

#[derive(Default)]
pub(crate) struct CaseCounts([u64; Case::ALL.len()]);

impl CaseCounts {
    pub(crate) const fn count(&mut self, case: Case) {
        self.0[case as usize] += 1;
    }

    pub(crate) fn counts(&self) -> Vec<(Case, u64)> {
        Case::ALL.iter().copied().zip(self.0).collect()
    }
}
