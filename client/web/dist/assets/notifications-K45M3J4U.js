import{a}from"./chunk-Y5SBRFKS.js";import"./chunk-CS7SK67Q.js";import"./chunk-M5OL7WW6.js";export{a as notificationsOf};
