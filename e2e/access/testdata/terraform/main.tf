# With the four resources of the manual, there are 50. Many values are not in canonical form.

resource "meridian_location" "lab" {
  name            = "Test Lab"
  id              = "lab"
  latitude        = 48.1
  longitude       = 11.58
  disable_gateway = false
  slow_start      = "PT1M"
  zones           = []
  gateway {
    name      = "lab"
    addresses = ["192.0.2.30"]
  }
}

resource "meridian_profile" "app" {
  count                  = 22
  name                   = "App${count.index}.gtm.test."
  traffic_routing_method = "priority"
  profile_status         = true
  ttl                    = 0
  flatten                = false
  endpoint {
    name     = "eu"
    location = "West Europe"
  }
  endpoint {
    name     = "us"
    location = "westus2"
  }
}

resource "meridian_record_set" "host" {
  count  = 23
  name   = count.index == 0 ? "*.any" : "Host${count.index}"
  type   = "aaaa"
  values = ["2001:DB8:0::2", "2001:db8::1"]
}

output "delegation" {
  value = data.meridian_delegation.main
}
