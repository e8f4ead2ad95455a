-- `number` is that of the lot, consignor, paddle or invoice, depending on `kind`.
CREATE OR REPLACE VIEW sale_corrections AS
SELECT entity                                                  AS sale_id,
       at,
       (payload #>> '{Domain,Saleroom,Corrected,by}')::uuid    AS corrected_by,
       payload #>> '{Domain,Saleroom,Corrected,kind}'          AS kind,
       (payload #>> '{Domain,Saleroom,Corrected,number}')::integer AS number,
       ARRAY(SELECT jsonb_array_elements_text(payload #> '{Domain,Saleroom,Corrected,fields}')) AS fields,
       (payload #>> '{Domain,Saleroom,Corrected,paddle}')::integer AS paddle,
       (payload #>> '{Domain,Saleroom,Corrected,previous_paddle}')::integer AS previous_paddle,
       (payload #>> '{Domain,Saleroom,Corrected,amount,amount}')::numeric AS amount,
       payload #>> '{Domain,Saleroom,Corrected,reason}'        AS reason,
       payload #> '{Domain,Saleroom,Corrected,similar}'        AS similar_accounts
FROM changes
WHERE kind = 'sale_corrected';
