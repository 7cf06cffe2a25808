import{oa as r,pa as o}from"./chunk-SEXN4XWN.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
