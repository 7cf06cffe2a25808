import{a}from"./chunk-FHJQUIZP.js";import"./chunk-THQNQNQI.js";import"./chunk-GPK3QH3Z.js";export{a as notificationsOf};
