-- Money that staff took or paid by hand. A reversal names the cashier of the booking that it cancels. For a ticket's refund, and below
-- feature level 37, `subject` and `turn` find that booking.
CREATE OR REPLACE VIEW manual_bookings AS
WITH booked AS (
    SELECT o.ordered_at AS at, o.cashier AS booked_by, o.way AS method, 'ticket_sale' AS kind, false AS is_reversal,
           o.total AS amount, e.currency, o.order_id::text AS reference, event_id, NULL::uuid AS sale_id,
           o.order_id::text AS subject, 0::bigint AS turn, NULL::uuid AS reversed_cashier
    FROM orders o
    JOIN events e USING (event_id)
    WHERE o.cashier IS NOT NULL
    UNION ALL
    SELECT (b.booking ->> 'at')::timestamptz, (b.booking ->> 'by')::uuid, b.booking ->> 'method', 'ticket_refund', b.booking ? 'is_reversal',
           (refund #>> '{money,amount}')::numeric * CASE WHEN b.booking ? 'is_reversal' THEN 1 ELSE -1 END,
           refund #>> '{money,currency}', r.part, r.entity, NULL::uuid, refund ->> 'refund_id', b.number, NULL::uuid
    FROM records r,
         jsonb_array_elements(r.data -> 'refunds') AS refund,
         -- A refund that was paid below feature level 32 has no booking. It gets the refund's time, the usual method and no person.
         jsonb_array_elements(
             CASE WHEN coalesce((refund #> '{bookings,0}') ? 'is_reversal', refund ->> 'detail' = 'by_hand')
                  THEN jsonb_build_array(jsonb_build_object('at', refund -> 'since',
                                                            'method', coalesce(r.data #>> '{counter,way}', 'bank_transfer')))
                  ELSE '[]'::jsonb END || coalesce(refund -> 'bookings', '[]'::jsonb)) WITH ORDINALITY AS b (booking, number)
    WHERE r.kind = 'order'
    UNION ALL
    SELECT at, other_person, split_part(note, ',', 1), 'wallet_withdrawal', from_account = 'bank',
           major_units(CASE WHEN from_account = 'bank' THEN amount ELSE -amount END, minor_digits),
           currency, person::text, NULL::uuid, NULL::uuid, person::text, log_index,
           CASE WHEN note LIKE '%, reverses %' THEN
               (SELECT o.other_person FROM postings o
                WHERE o.person = p.person AND o.movement_id = split_part(p.note, ', reverses ', 2)::uuid LIMIT 1) END
    FROM postings p
    WHERE movement IN ('withdrawal_recorded', 'withdrawal_reversed')
    UNION ALL
    SELECT at, booked_by, method, kind, is_reversal, amount, currency, reference, NULL::uuid, sale_id, subject, is_reversal::integer, reversed_cashier
    FROM sale_manual_bookings
), stacked AS (
    -- Equal bookings form a stack. A reversal has the depth of the booking that it takes off.
    SELECT *, sum(CASE WHEN is_reversal THEN -1 ELSE 1 END) OVER so_far + is_reversal::integer AS depth
    FROM booked,
         LATERAL (SELECT replace(method, 'card_terminal', 'terminal') AS till,
                         CASE WHEN is_reversal THEN -amount ELSE amount END AS original) AS derived
    WINDOW so_far AS (PARTITION BY event_id, sale_id, subject, currency, till, original ORDER BY at, turn ROWS UNBOUNDED PRECEDING)
)
SELECT at,
       -- A reversal moves no money, so it corrects the till of the mistaken booking, whoever makes it. If it names none, that is the
       -- latest one of its amount that is not reversed, or else the latest of all.
       CASE WHEN is_reversal THEN coalesce(reversed_cashier,
                                           ((array_agg(booked_by) FILTER (WHERE NOT is_reversal) OVER same_amount)
                                            || (array_agg(booked_by) FILTER (WHERE NOT is_reversal) OVER earlier) || booked_by)[1])
            ELSE booked_by END AS cashier,
       till AS method,
       kind, is_reversal, amount, currency, booked_by, reference, event_id, sale_id
FROM stacked
WINDOW same_amount AS (PARTITION BY event_id, sale_id, subject, currency, till, original, depth
                       ORDER BY at DESC, turn DESC ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING),
       earlier AS (PARTITION BY event_id, sale_id, subject, currency, till, original > 0
                   ORDER BY at DESC, turn DESC ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING);
