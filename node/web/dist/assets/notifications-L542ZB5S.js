import{b as a}from"./chunk-PC7P64IC.js";import"./chunk-P7REWBOJ.js";import"./chunk-3J4M5RXP.js";export{a as notificationsOf};
