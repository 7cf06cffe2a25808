import{a}from"./chunk-LJBJJEOP.js";import"./chunk-POW62PYI.js";import"./chunk-XO5WV4JS.js";export{a as notificationsOf};
