import{a}from"./chunk-ONB77KR7.js";import"./chunk-BT67LQHZ.js";import"./chunk-N22HO5NP.js";export{a as notificationsOf};
