-- Money that staff took or paid by hand. `subject` and `turn` match a reversal with the booking that it cancels.
CREATE OR REPLACE VIEW manual_bookings AS
WITH booked AS (
    SELECT o.ordered_at AS at, o.cashier AS booked_by, o.way AS method, 'ticket_sale' AS kind, false AS is_reversal,
           o.total AS amount, e.currency, o.order_id::text AS reference, event_id, NULL::uuid AS sale_id,
           o.order_id::text AS subject, 0::bigint AS turn
    FROM orders o
    JOIN events e USING (event_id)
    WHERE o.cashier IS NOT NULL
    UNION ALL
    SELECT (b.booking ->> 'at')::timestamptz, (b.booking ->> 'by')::uuid, b.booking ->> 'method', 'ticket_refund', b.booking ? 'is_reversal',
           (refund #>> '{money,amount}')::numeric * CASE WHEN b.booking ? 'is_reversal' THEN 1 ELSE -1 END,
           refund #>> '{money,currency}', r.part, r.entity, NULL::uuid, refund ->> 'refund_id', b.number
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
    SELECT at, other_person, note, 'wallet_withdrawal', from_account = 'bank',
           major_units(CASE WHEN from_account = 'bank' THEN amount ELSE -amount END, minor_digits),
           currency, person::text, NULL::uuid, NULL::uuid, person::text, log_index
    FROM postings
    WHERE movement IN ('withdrawal_recorded', 'withdrawal_reversed')
    UNION ALL
    SELECT at, booked_by, method, kind, is_reversal, amount, currency, reference, NULL::uuid, sale_id, reference, is_reversal::integer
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
       -- A reversal moves no money, so it corrects the till of the mistaken booking, whoever makes it: the latest one of its amount
       -- that still stands, or else the latest of all.
       CASE WHEN is_reversal THEN ((array_agg(booked_by) FILTER (WHERE NOT is_reversal) OVER same_amount)
                                   || (array_agg(booked_by) FILTER (WHERE NOT is_reversal) OVER earlier) || booked_by)[1]
            ELSE booked_by END AS cashier,
       till AS method,
       kind, is_reversal, amount, currency, booked_by, reference, event_id, sale_id
FROM stacked
WINDOW same_amount AS (PARTITION BY event_id, sale_id, subject, currency, till, original, depth
                       ORDER BY at DESC, turn DESC ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING),
       earlier AS (PARTITION BY event_id, sale_id, subject, currency, till, original > 0
                   ORDER BY at DESC, turn DESC ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING);
