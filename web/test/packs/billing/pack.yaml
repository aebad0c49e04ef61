ref: billing
name: billing
description: Runbooks for the support team.
version: 1.0.0
author: Squall
email: squall@example.com
