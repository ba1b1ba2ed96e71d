terraform {
  required_providers {
    meridian = { source = "meridian.internal/meridian/meridian" }
  }
}

provider "meridian" {
  servers    = ["http://127.77.0.2:8053", "http://127.77.0.1:8053"]
  token_file = "../terraform.token"
}

variable "store_key" {
  type      = string
  default   = "a test value"
  sensitive = true
  ephemeral = true
}

resource "meridian_location" "lab" {
  name       = "Test Lab"
  id         = "lab"
  latitude   = 48.1
  longitude  = 11.58
  slow_start = "PT1M"
  gateway {
    name      = "lab"
    addresses = ["127.77.0.24"]
    port      = 8080
  }
}

resource "meridian_profile" "store" {
  name                   = "Store.gtm.test."
  traffic_routing_method = "priority"
  ttl                    = 30
  steering               = "apply"
  monitor_config {
    path = "/healthz"
    custom_header {
      name  = "X-Probe"
      value = "store"
    }
    expected_status_code_range {
      min = 200
      max = 204
    }
  }
  endpoint {
    name         = "main"
    target       = "127.77.0.61"
    always_serve = "Enabled"
  }
  endpoint {
    name     = "lab"
    location = meridian_location.lab.id
  }
}

resource "meridian_profile" "smtp" {
  name                   = "smtp"
  traffic_routing_method = "Priority"
  single_active          = true
  failover_delay         = "PT20S"
  client_cache_time      = "45s"
  monitor_config {
    protocol = "TCP"
    port     = 25
    send     = "QUIT\r\n"
    greeting {
      regex = "(?m)^220 .*\\n"
    }
    expect {
      contains = "221"
    }
    additional_check {
      protocol = "DNS"
      port     = 5300
      dns {
        name            = "mail.eu.gtm.test"
        expected_rcodes = ["NOERROR", "NXDOMAIN"]
      }
    }
  }
  endpoint {
    name     = "us"
    target   = "127.77.0.62"
    location = "westus2"
  }
  endpoint {
    name     = "eu"
    target   = "127.77.0.63"
    location = "westeurope"
  }
}

resource "meridian_secret" "store" {
  name             = "store-key"
  value_wo         = var.store_key
  value_wo_version = 1
}

# A name without a final dot is relative to the zone, also in a value.
locals {
  record_sets = {
    label        = { name = "docs", type = "CNAME", values = ["www"] }
    labels       = { name = "webmail", type = "CNAME", values = ["mail.eu"] }
    apex         = { name = "home", type = "CNAME", values = ["@"] }
    absolute     = { name = "blog.gtm.test.", type = "CNAME", values = ["blog.example.net."] }
    foreign      = { name = "status", type = "CNAME", values = ["status.example.net"] }
    zone_twice   = { name = "wiki", type = "CNAME", values = ["static.gtm.test"] }
    dotted_name  = { name = "mail.eu", type = "A", values = ["127.77.9.25"] }
    zone_in_name = { name = "ftp.gtm.test", type = "A", values = ["127.77.9.21"] }
    wildcard     = { name = "*.Any", type = "aaaa", values = ["2001:DB8:0::2", "2001:db8::1"] }
    mx           = { name = "@", type = "MX", values = ["10 mail.eu", "20 mx.example.net."] }
    srv          = { name = "_imaps._tcp", type = "SRV", values = ["0 1 993 mail.eu"] }
  }
}

resource "meridian_record_set" "all" {
  for_each = local.record_sets
  name     = each.value.name
  type     = each.value.type
  values   = each.value.values
}

resource "meridian_record_set" "spf" {
  name   = "@"
  type   = "TXT"
  ttl    = 300
  values = ["\"v=spf1 -all\""]
}

data "meridian_delegation" "main" {}

output "delegation" {
  value = data.meridian_delegation.main
}
