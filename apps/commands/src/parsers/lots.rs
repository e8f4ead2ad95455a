//! Turns the lots of a table into requests for single auctions.

use app_rules::auctions::auction::{
    Estimate, IncrementStep, ItemChoice, NewAuction, NewItem, WithdrawalPolicy,
};
use app_rules::{AuctionId, ItemId};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sheets::catalogue::sale::moment;
use uuid::Uuid;

use super::{InputError, ok_or_errors};
pub(crate) use sheets::catalogue::{Defaults, FIELDS, Lot, REPEATED, read};

/// The default schedule for lots without their own times.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Schedule {
    pub(crate) start: Timestamp,
    /// The end of the first auction.
    pub(crate) end: Timestamp,
    /// The interval between the ends of consecutive auctions.
    pub(crate) stagger: SignedDuration,
}

/// The title that bidders see.
pub(crate) fn title(lot: &Lot) -> String {
    format!("Lot {}: {}", lot.number, lot.name)
}

/// Appends the condition to the description, because auctions have no condition field.
fn full_description(lot: &Lot) -> String {
    let condition = lot.condition.as_ref();
    let condition = condition.map(|condition| format!("\n\nCondition: {condition}"));
    let text = lot.description.clone() + &condition.unwrap_or_default();
    text.trim_start().to_owned()
}

/// The body of `POST /v1/auctions`.
fn body(lot: &Lot, start: Timestamp, end: Timestamp) -> Value {
    let mut body = json!({
        "item": {
            "name": lot.name, "description": full_description(lot), "category": lot.category,
            "images": lot.images,
        },
        "title": title(lot),
        "category": lot.category,
        "currency": lot.currency.code(),
        "starting_price": lot.currency.format_amount(lot.starting_price.unwrap_or_default()),
        "start_time": start.to_string(),
        "end_time": end.to_string(),
    });
    if let Some(reserve) = lot.reserve {
        body["reserve_price"] = json!(lot.currency.format_amount(reserve));
    }
    if let Some(Estimate { low, high }) = lot.estimate() {
        let [low, high] = [low, high].map(|minor| lot.currency.format_amount(minor));
        body["estimate"] = json!({"low": low, "high": high});
    }
    body
}

/// The equivalent of [`body`] as a domain type, for local validation.
fn terms(lot: &Lot, start: Timestamp, end: Timestamp) -> NewAuction {
    let item = NewItem {
        item_id: ItemId(Uuid::nil()),
        name: lot.name.clone(),
        description: full_description(lot),
        category: lot.category.clone(),
        images: lot.images.clone(),
    };
    NewAuction {
        auction_id: AuctionId(Uuid::nil()),
        item: ItemChoice::New(item).estimated(lot.estimate()),
        title: title(lot),
        category: lot.category.clone(),
        currency: lot.currency,
        starting_price: lot.starting_price.unwrap_or_default(),
        reserve_price: lot.reserve,
        increments: vec![IncrementStep {
            from_price: 0,
            increment: 1,
        }],
        start_time: moment(start).0,
        end_time: moment(end).0,
        soft_close: None,
        withdrawal: WithdrawalPolicy::Forbidden,
    }
}

/// Builds the request for each lot, or returns the errors if any lot is invalid.
pub(crate) fn requests(
    lots: &[Lot],
    schedule: Schedule,
    now: Timestamp,
) -> Result<Vec<Value>, Vec<InputError>> {
    let mut input_errors = Vec::new();
    let mut bodies = Vec::with_capacity(lots.len());
    let mut delay = SignedDuration::ZERO;
    for lot in lots {
        let start = lot.start.unwrap_or(schedule.start);
        let end = lot.end.or_else(|| schedule.end.checked_add(delay).ok());
        delay = delay.saturating_add(schedule.stagger);
        let Some(end) = end else {
            let reason = "the end is too far away: see --stagger";
            input_errors.push(InputError::of_line(lot.line, reason));
            continue;
        };
        let terms = terms(lot, start, end);
        match terms.check(moment(now).0) {
            Ok(()) => bodies.push(body(lot, start, end)),
            Err(rejection) => {
                input_errors.push(InputError::of_line(lot.line, rejection.to_string()))
            }
        }
    }
    ok_or_errors(bodies, input_errors)
}

#[cfg(test)]
mod tests {
    use super::*;
    use app_rules::Currency;

    use crate::parsers::columns::Columns;
    use crate::parsers::date;
    use crate::parsers::table::{self, Format};
    use sheets::amount::DecimalSign;

    const HEADER: &str = "lot,title,category,description,estimate_low,estimate_high,starting_price,\
                          reserve,currency,image\n";

    fn read_with(
        bytes: &[u8],
        map: &[&str],
        defaults: &Defaults,
    ) -> Result<Vec<Lot>, Vec<InputError>> {
        let map: Vec<String> = map.iter().map(|entry| (*entry).to_owned()).collect();
        let columns = Columns::new(FIELDS, REPEATED, &map, &[]).expect("known fields");
        let table = table::read(bytes, Format::default(), &columns)?;
        read(&table, defaults, &mut Vec::new())
    }

    fn read_text(text: &str) -> Result<Vec<Lot>, Vec<InputError>> {
        read_with(text.as_bytes(), &[], &Defaults::default())
    }

    fn bodies(lots: &[Lot]) -> Vec<Value> {
        let (start, end) = (Timestamp::UNIX_EPOCH, Timestamp::MAX);
        lots.iter().map(|lot| body(lot, start, end)).collect()
    }

    fn places(input_errors: &[InputError]) -> Vec<(u64, &str)> {
        let places = input_errors.iter();
        places
            .map(|input_error| (input_error.line, input_error.place.as_str()))
            .collect()
    }

    #[test]
    fn a_lot_is_read() {
        let text = format!(
            "{HEADER}7,\"Clock, brass\",clocks,Ticks,100.00,200.00,50.00,80.00,,a.jpg\n\
             8,A,c,d,,9.00,1.00,,,\n9,B,c,d,,,1.00,0.00,,\n"
        );
        let lots = bodies(&read_text(&text).expect("valid"));
        assert_eq!(lots[0]["title"], "Lot 7: Clock, brass");
        assert_eq!(lots[0]["reserve_price"], "80.00");
        assert_eq!(lots[0]["item"]["description"], "Ticks");
        assert_eq!(
            lots[0]["estimate"],
            json!({"low": "100.00", "high": "200.00"})
        );
        assert_eq!(lots[0]["item"]["images"][0], "a.jpg");
        assert_eq!(lots[1]["estimate"]["low"], "9.00");
        assert_eq!(lots[2].get("estimate"), None);
        assert_eq!(lots[2].get("reserve_price"), None);
    }

    #[test]
    fn every_wrong_line_is_named() {
        let text = format!(
            "{HEADER}1,A,c,d,,,10.00,,EUR,\n\
             2,B,c,d,,,10.505,,EUR,\n\
             ,C,c,d,,,,,XXX,\n\
             1,D,c,d,,,10.00,,EUR,\n\
             5,E,c,d,9.00,8.00,10.00,9.00,EUR,\n\
             7,\"two\nlines\",c,d,,,10,,JPY,\n\
             \n\
             8,F,c,d,,,-1,,EUR,\n\
             9,G,c,d,$9,,10,,EUR,\n"
        );
        let input_errors = read_text(&text).expect_err("invalid");
        assert_eq!(
            places(&input_errors),
            [
                (3, "starting_price"),
                (4, "lot"),
                (4, "starting_price"),
                (4, "currency"),
                (5, "lot"),
                (6, "estimate_high"),
                (6, "reserve"),
                (10, "starting_price"),
                (11, "estimate_low"),
            ],
            "{input_errors:#?}"
        );
        for (rows, line) in [
            ("1,short\n", 2),
            ("1,A,c,d,,,1.00,,EUR,a.jpg,more\n", 2),
            ("1,\"A,c,d,,,1.00,,EUR,\n2,\"B\",c,d,,,1.00,,EUR,\n", 2),
        ] {
            let input_errors = read_text(&format!("{HEADER}{rows}")).expect_err("invalid");
            assert_eq!(places(&input_errors), [(line, "")], "{rows}");
        }
    }

    #[test]
    fn a_misspelt_heading_is_rejected_and_unknown_ones_are_reported() {
        for heading in [
            "lot,titel,starting_price",
            "lot,title,starting_price,reserve_net",
        ] {
            let cells = heading
                .split(',')
                .map(|_| "1")
                .collect::<Vec<_>>()
                .join(",");
            let input_errors = read_text(&format!("{heading}\n{cells}\n")).expect_err(heading);
            assert!(input_errors[0].reason.contains("--map"), "{input_errors:?}");
        }
        assert!(read_text("").is_err() && read_text(HEADER).is_err());
        let columns = Columns::new(FIELDS, REPEATED, &[], &[]).expect("known fields");
        let text = "lot,title,starting_price,Seller,\n1,A,1.00,EX01,\n";
        let table = table::read(text.as_bytes(), Format::default(), &columns).expect("a table");
        assert_eq!(table.notes, ["not used: Seller"]);
    }

    #[test]
    fn a_catalogue_is_the_same_however_it_was_saved() {
        let plain = format!(
            "{HEADER}1,\"Clock, brass\",clocks,Ticks,1100.00,1500.00,1050.00,,EUR,\n\
             2,Vase,,\"Blue\nand white\",40.00,60.00,20.50,,EUR,\n"
        );
        let expected = bodies(&read_text(&plain).expect("valid"));
        let german = "lot;title;category;description;estimate_low;estimate_high;starting_price\r\n\
                      1;Clock, brass;clocks;Ticks;1.100,00 €;1.500,00 €;1.050,00 €\r\n\
                      2;Vase;;\"Blue\r\nand white\";40,00 €;60,00 €;20,50 €\r\n";
        let titled = format!("Spring sale,,,\n,,,\n\n{plain},,,,,,,,,\n");
        let house = "Lot Number\tLead\tCategory\tDescription\tLow Estimate\tHigh Estimate\tStarting Bid\n\
                     1\tClock, brass\tclocks\tTicks\t1,100\t1,500\t1,050\n\
                     2.0\t<b>Vase</b>\t\tBlue<br>and white\t40\t60\t20.5\n";
        for text in [
            plain.replace('\n', "\r"),
            plain.replace('\n', "\r\n"),
            plain.replace(HEADER, &HEADER.to_uppercase().replace('_', " ")),
            german.to_owned(),
            titled,
            house.to_owned(),
        ] {
            let lots = read_text(&text).unwrap_or_else(|wrong| panic!("{text}{wrong:?}"));
            assert_eq!(bodies(&lots), expected, "{text}");
        }
    }

    #[test]
    fn unambiguous_amounts_with_extra_text_are_parsed() {
        let text = "lot,title,estimate_low,estimate_high,starting_price,reserve\n\
                    1,Clock,about 100,c. €150,50,NaN\n";
        let lots = bodies(&read_text(text).expect("valid"));
        assert_eq!(
            lots[0]["estimate"],
            json!({"low": "100.00", "high": "150.00"})
        );
        assert_eq!(lots[0].get("reserve_price"), None);
        for wrong in ["about 50", "inf", "#N/A", "NaN"] {
            let text = format!("lot,title,starting_price\n1,Clock,{wrong}\n");
            let input_errors = read_text(&text).expect_err(wrong);
            assert_eq!(places(&input_errors), [(2, "starting_price")], "{wrong}");
        }
    }

    #[test]
    fn missing_titles_are_taken_from_descriptions() {
        let text = "lot,description,starting_price\n1,Silver teapot<br>London 1790,50\n";
        let lots = read_text(text).expect("valid");
        assert_eq!(title(&lots[0]), "Lot 1: Silver teapot");
        assert_eq!(lots[0].description, "Silver teapot\nLondon 1790");
        let emptied = "lot,title,description,starting_price\n1,,Teapot,50\n";
        assert_eq!(read_text(emptied).expect("valid")[0].name, "Teapot");
        // A missing title, and a title under an unknown heading.
        for wrong in [
            "lot,title,description,starting_price\n1,Pot,Tea,50\n2,,Teapot,50\n",
            "lot,Objekt,description,starting_price\n1,Pot,Teapot,50\n",
        ] {
            assert_eq!(read_text(wrong).expect_err(wrong)[0].place, "title");
        }
    }

    #[test]
    fn a_lot_may_take_several_rows() {
        let text = "Lot #,Title,Start Bid,Description,Photo 1,Photo 2\n\
                    1,Clock,5,Ticks,https://a.example/1.jpg,\n\
                    1,Clock,5,Ticks,https://a.example/2.jpg,https://a.example/3.jpg\n\
                    ,,,Needs winding,,\n\
                    2,Vase,5,Blue,https://a.example/4.jpg;https://a.example/5.jpg,\n";
        let lots = read_text(text).expect("valid");
        assert_eq!(lots.len(), 2);
        assert_eq!(lots[0].images.len(), 3, "{lots:?}");
        assert_eq!(lots[0].description, "Ticks\nNeeds winding");
        assert_eq!(lots[1].images.len(), 2, "{lots:?}");
    }

    #[test]
    fn options_supply_the_details_that_a_file_lacks() {
        let text = "Nr,Objekt,Ruf,Ende\n1,Uhr,1.250,25.10.2026 20:00\n";
        let map = [
            "lot=Nr",
            "title=Objekt",
            "starting_price=Ruf",
            "end_time=Ende",
        ];
        let ambiguous = read_with(text.as_bytes(), &map, &Defaults::default());
        assert_eq!(
            places(&ambiguous.expect_err("ambiguous")),
            [(2, "starting_price"), (2, "end_time")]
        );
        let defaults = Defaults {
            currency: Currency::from_code("CHF"),
            decimal: Some(DecimalSign::Comma),
            zone: date::zone("Europe/Zurich").ok(),
            ..Defaults::default()
        };
        let lots = read_with(text.as_bytes(), &map, &defaults).expect("valid");
        assert_eq!(
            (lots[0].starting_price, lots[0].currency.code()),
            (Some(125_000), "CHF")
        );
        assert_eq!(lots[0].end, "2026-10-25T19:00:00Z".parse().ok());
        let pounds = read_text("lot,title,Starting price (£)\n1,Clock,5\n").expect("valid");
        assert_eq!(pounds[0].currency.code(), "GBP");
    }

    #[test]
    fn one_invalid_lot_rejects_the_whole_file() {
        let long = "very long ".repeat(40);
        let text = format!("{HEADER}1,A,c,d,,,1.00,,,\n2,{long},c,d,,,1.00,,,\n");
        let lots = read_text(&text).expect("well-formed");
        let now = Timestamp::from_second(1_800_000_000).expect("a time");
        let schedule = |end| Schedule {
            start: now,
            end: now + SignedDuration::from_hours(end),
            stagger: SignedDuration::ZERO,
        };
        let input_errors = requests(&lots, schedule(1), now).expect_err("too long");
        assert_eq!(places(&input_errors), [(3, "")], "{input_errors:?}");
        assert!(requests(&lots[..1], schedule(1), now).is_ok());
        assert!(
            requests(&lots[..1], schedule(-1), now).is_err(),
            "over already"
        );
    }

    #[test]
    fn the_sample_catalogue_is_valid() {
        assert_eq!(read_text(crate::sample::LOTS).expect("valid").len(), 500);
    }
}
