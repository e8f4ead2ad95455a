-- What people asked desks of the house, as it stands; without any of its texts.
CREATE VIEW requests AS
SELECT (data ->> 'request_id')::uuid           AS request_id,
       entity                                  AS desk_id,
       (data ->> 'number')::bigint             AS number,
       (data ->> 'client')::uuid               AS client,
       data #>> '{about,kind}'                 AS about,
       (data #>> '{about,id}')::uuid           AS about_id,
       data ->> 'status'                       AS status,
       (data ->> 'assigned_to')::uuid          AS assigned_to,
       (data ->> 'filed_at')::timestamptz      AS filed_at,
       (data ->> 'answered_at')::timestamptz   AS answered_at,
       (data ->> 'solved_at')::timestamptz     AS solved_at,
       (data ->> 'messages')::bigint           AS messages,
       version
FROM records
WHERE kind = 'request';
