---@alias Status "open"|"paid"

---@class Line
---@field item string
---@field count integer

---@class Row
---@field id integer

--- What a customer has ordered.
---@class Order: Row
---@field customer string
---@field status Status
---@field lines Line[]
---@field labels table<string, string>
---@field note? string for the packer

---@class Unused
---@field run fun(): string

return {
  order = function(id, customer, lines, note)
    return { id = id, customer = customer, status = "open", lines = lines, labels = {}, note = note }
  end,
}
