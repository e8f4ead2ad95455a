-- Only a published event has seats for sale.
CREATE OR REPLACE VIEW event_statuses AS
SELECT e.event_id,
       CASE WHEN terms.data ? 'deleted' THEN 'deleted' WHEN rules.data ? 'cancelled' THEN 'cancelled' WHEN terms.data ? 'draft' THEN 'draft' ELSE 'published' END AS status
FROM events e
LEFT JOIN records rules ON rules.kind = 'sale_rules' AND rules.entity = e.event_id AND rules.part = ''
LEFT JOIN records terms ON terms.kind = 'show' AND terms.entity = e.event_id AND terms.part = '';
