ref: shop
name: Shop
description: Workflows and rules for the cases beside this folder.
version: 1.0.0
author: Squall
