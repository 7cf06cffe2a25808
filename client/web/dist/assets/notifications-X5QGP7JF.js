import{a}from"./chunk-TEAGNKVP.js";import"./chunk-5GN5HPKA.js";import"./chunk-Z3WYXFVV.js";export{a as notificationsOf};
