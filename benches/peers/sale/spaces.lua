-- The sale's store in Tarantool: synchronous in-memory spaces. A space that is only read by key has a hash index.
local store = {}

-- Replaces a hold's deadline once that deadline has been processed.
local NEVER_MS = 2 ^ 46
local STATE_FIELD, DUE_FIELD = 4, 7

local function space(name, kind, key)
    local made = box.schema.space.create(name, { is_sync = true })
    made:create_index("primary", { type = kind, parts = key })
    return made
end

local summaries = space("summaries", "hash", { 1, "unsigned" })
local rows = space("rows", "hash", { 1, "unsigned", 2, "unsigned" })
local buyers = space("buyers", "hash", { 1, "unsigned", 2, "string" })
local sales = space("sales", "tree", { 1, "unsigned", 2, "string" })
local holds = space("holds", "hash", { 1, "string" })
local deadlines = holds:create_index("deadlines", { unique = false, parts = { DUE_FIELD, "unsigned" } })

local function unpacked(tuple)
    local id, event, buyer, state, expires_at, seats = tuple:unpack()
    return { id = id, event = event, buyer = buyer, state = state, expires_at = expires_at, seats = seats }
end

local function put_rows(event, changed)
    for number, row in pairs(changed) do
        rows:replace({ tonumber(event), number, row })
    end
end

local function put_buyer(hold, has)
    buyers:replace({ tonumber(hold.event), hold.buyer, has })
end

function store.add_event(event, all_rows, all_summaries)
    put_rows(event, all_rows)
    summaries:insert({ tonumber(event), all_summaries })
end

function store.hold(event, id)
    local tuple = holds:get(id)
    return tuple and tuple[2] == event and unpacked(tuple) or nil
end

function store.rows(event, row_numbers)
    local found = {}
    for _, number in ipairs(row_numbers) do
        found[number] = rows:get({ tonumber(event), number })[3]
    end
    return found
end

function store.read(event, id, buyer, row_numbers)
    local counted = buyers:get({ tonumber(event), buyer })
    return store.hold(event, id), counted and counted[3] or 0, store.rows(event, row_numbers)
end

function store.summaries(event)
    return summaries:get(tonumber(event))[2]
end

function store.put_summary(event, row_number, summary)
    summaries:update(tonumber(event), { { ":", 2, row_number, 1, summary } })
end

function store.add_hold(hold, changed, has)
    holds:insert({ hold.id, hold.event, hold.buyer, hold.state, hold.expires_at, hold.seats, tonumber(hold.expires_at) })
    put_rows(hold.event, changed)
    put_buyer(hold, has)
end

function store.put_hold(hold, changed, has)
    holds:update(hold.id, { { "=", STATE_FIELD, hold.state } })
    put_rows(hold.event, changed)
    if has then
        put_buyer(hold, has)
    end
end

function store.take_due(now, most)
    local due = {}
    for _ = 1, most do
        local tuple = deadlines:min()
        if not tuple or tuple[DUE_FIELD] > tonumber(now) then
            break
        end
        due[#due + 1] = unpacked(holds:update(tuple[1], { { "=", DUE_FIELD, NEVER_MS } }))
    end
    return due
end

function store.forget(hold)
    holds:delete(hold.id)
end

function store.add_sale(hold, payment_reference)
    sales:insert({ tonumber(hold.event), hold.id, hold.seats, payment_reference })
end

function store.sales(event)
    local found = {}
    for _, tuple in sales:pairs(tonumber(event)) do
        found[#found + 1] = { id = tuple[2], seats = tuple[3] }
    end
    return found
end

return store
