-- What the hash in a state file without a position says of its table.
    WITH RECURSIVE tree AS (
        SELECT 'docs'::regclass::oid AS oid, '' AS attached
        UNION SELECT inhrelid, i.xmin::text FROM pg_inherits i JOIN tree ON inhparent = tree.oid), types AS (
        SELECT reltype AS oid FROM pg_class WHERE oid = 'docs'::regclass
        UNION SELECT unnest(ARRAY[typelem, typbasetype, atttypid])
        FROM types JOIN pg_type USING (oid) LEFT JOIN pg_attribute ON attrelid = typrelid AND attnum > 0)
    SELECT concat_ws(';',
        (SELECT string_agg(concat_ws(' ', oid, relnamespace, relname, relfilenode, relreplident, attached), ',' ORDER BY oid)
         FROM tree JOIN pg_class USING (oid)),
        (SELECT string_agg(concat_ws(' ', attname, atttypid, atttypmod, CASE attgenerated WHEN 'v' THEN d.oid END), ',' ORDER BY attrelid, attnum)
         FROM types JOIN pg_type USING (oid) JOIN pg_attribute ON attrelid = typrelid AND attnum > 0
         LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum),
        (SELECT string_agg(enumlabel, ',' ORDER BY e.oid) FROM types JOIN pg_enum e ON enumtypid = types.oid),
        (SELECT oid FROM pg_constraint WHERE conrelid = 'docs'::regclass AND contype = 'p'))
