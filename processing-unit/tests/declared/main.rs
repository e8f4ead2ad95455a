//! The domains that are declared once, in several partitions, with what leaders would do between them.

mod accounts;
mod addresses;
mod any_order;
mod desk;
mod desk_balance;
mod desk_outside;
mod desk_overview;
mod ended;
mod gifts;
mod halls;
mod house;
mod money_after;
mod news;
mod orders;
mod paying_in;
mod people;
mod rates;
mod restores;
mod saleroom;
mod seats;
mod shows;
mod stored;
mod theatre;
mod tickets;
mod unread;
mod wallets;
