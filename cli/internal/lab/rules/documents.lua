-- tidelock: check types

-- The machine of StartDocuments. Only the class keeps its commands from storing what they get.

---@class Document
---@field status "open"|"paid"
---@field note? string
---@field phone? string
---@field visited? boolean
---@field extra table<string, any>

---@type tidelock.Map<Document>
local documents = state.map("documents", { checked = true })
local commands, queries = {}, {}

function commands.store(id, document) documents:set(id, json.keep_nulls(document)) end

-- visit stores a row back. Only the null that it assigns to is replaced.
function commands.visit(id)
  local document = documents:get(id)
  document.visited, document.phone = true, nil
  documents:set(id, document)
end

-- amend stores a row back with another field.
function commands.amend(id, field, value)
  local document = documents:get(id)
  document[field] = value
  documents:set(id, document)
end

function queries.show(id) return json.encode(json.keep_nulls(documents:get(id))) end

return { name = "documents", version = 1, commands = commands, queries = queries }
