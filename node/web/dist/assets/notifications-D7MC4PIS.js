import{b as a}from"./chunk-J6WUIEL2.js";import"./chunk-2POEFGVP.js";import"./chunk-3XZGDBFO.js";export{a as notificationsOf};
