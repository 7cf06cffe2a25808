import{b as a}from"./chunk-7S5YX6AF.js";import"./chunk-R4ZOKQUW.js";import"./chunk-MKISYEJR.js";export{a as notificationsOf};
