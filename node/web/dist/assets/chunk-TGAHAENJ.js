import{oa as r,pa as o}from"./chunk-ZIOM5IH5.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
